// Terms that nobody uses any more. Destroying a term waits for its tasks and may take long, so the
// thread that drops the last reference must not do it.
//
// Thread-safety: safe, but only one thread at a time may call DestroyAll().
#pragma once

#include "engine/base/mutex.h"
#include "pd/group/term.h"

#include <cstddef>
#include <memory>
#include <vector>

namespace nokv::pd {

class RetiredTerms {
 public:
  // The term retires when the last copy of the result is gone. That must happen before this object
  // is destroyed.
  std::shared_ptr<Term> Share(std::unique_ptr<Term> term) {
    MutexLock lock(mutex_);
    ++in_use_;
    return {term.release(), [this](Term* unused) { Retire(unused); }};
  }

  bool HasAny() {
    MutexLock lock(mutex_);
    return !terms_.empty();
  }

  // Returns true if no term exists any more.
  bool DestroyAll() {
    std::vector<std::unique_ptr<Term>> terms;  // Destroyed after the lock is released.
    MutexLock lock(mutex_);
    terms.swap(terms_);
    return in_use_ == 0;
  }

 private:
  void Retire(Term* term) {
    MutexLock lock(mutex_);
    --in_use_;
    terms_.emplace_back(term);
  }

  Mutex mutex_;
  std::vector<std::unique_ptr<Term>> terms_ ABSL_GUARDED_BY(mutex_);
  size_t in_use_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::pd
