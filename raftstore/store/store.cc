#include "raftstore/store/store.h"

#include "raftstore/store/loop.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/runtime/fatal_damage.h"
#include "raftstore/store/runtime/mailbox.h"

#include <utility>

namespace nokv::store {

absl::StatusOr<std::unique_ptr<Store>> Store::Open(const StoreOptions& options,
                                                   const Dependencies& dependencies) {
  RETURN_IF_ERROR(Validate(options));
  auto mailbox = std::make_shared<Mailbox>(dependencies.loop, options);
  absl::StatusOr<std::unique_ptr<Loop>> loop = Loop::Open(options, dependencies, mailbox);
  if (!loop.ok()) return WithAdviceOnDamage(loop.status());
  return std::unique_ptr<Store>(new Store(options, std::move(mailbox), *std::move(loop)));
}

Store::Store(const StoreOptions& options, std::shared_ptr<Mailbox> mailbox,
             std::unique_ptr<Loop> loop)
    : options_(options), mailbox_(std::move(mailbox)), loop_(std::move(loop)) {}

Store::~Store() { mailbox_->Close(); }

absl::Status Store::Bootstrap(const Region& region) { return loop_->Bootstrap(region); }

void Store::Start() {
  mailbox_->Start([this](Inputs inputs) { return loop_->Round(std::move(inputs)); });
}

void Store::Submit(kv::v1::Command command, Done done) {
  const uint64_t bytes = command.ByteSizeLong() + kCommandOverheadBytes;
  auto pending = std::make_unique<Pending>();
  pending->command = std::move(command);
  pending->done = std::move(done);
  Admission& admission =
      pending->command.has_changes() ? mailbox_->watch_admission() : mailbox_->admission();
  if (!admission.Enter(bytes)) {
    pending->Answer(
        Refuse(pending->command, ServerIsBusy("room for commands", options_.busy_wait)));
    return;
  }
  pending->ticket = Ticket(admission, bytes);
  mailbox_->Submit(std::move(pending));
}

void Store::Copy(raft::v1::CopyRequest request, CopyReply done) {
  mailbox_->Post([this, request = std::move(request), done = std::move(done)] {
    loop_->ServeCopy(request, done);
  });
}

void Store::OnMessages(StoreId from, std::vector<transport::Envelope> messages) {
  mailbox_->Receive(from, std::move(messages));
}

void Store::OnUndelivered(StoreId, std::vector<transport::Undelivered> undelivered) {
  mailbox_->Return(std::move(undelivered));
}

void Store::OnDisconnected(StoreId from) { mailbox_->Disconnect(from); }

void Store::Tick() { mailbox_->Wake(); }

void Store::HandOver(std::function<void(size_t left)> done) {
  mailbox_->Post([this, done = std::move(done)] { done(loop_->HandOver()); });
}

void Store::Inspect(std::function<void(const Report&)> done, size_t asleep_max) {
  mailbox_->Post(
      [this, asleep_max, done = std::move(done)] { done(loop_->MakeReport(asleep_max)); });
}

const Ident& Store::ident() const { return loop_->ident(); }

}  // namespace nokv::store
