// Appends replies to a client's output, in RESP2 or RESP3.
//
// Where the protocols differ, RESP2 clients get the nearest type of RESP2: an array for a map or a
// set, a null bulk string for null, a bulk string for a double, and 1 or 0 for a boolean.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::resp {

// The text of a number as Redis 7.0 prints it: with up to 17 digits.
std::string DoubleToText(double value);

enum class Protocol : uint8_t { kResp2 = 2, kResp3 = 3 };

class Writer {
 public:
  Writer(std::string* out, Protocol protocol) : out_(out), protocol_(protocol) {}

  Protocol protocol() const { return protocol_; }

  void set_protocol(Protocol protocol) { protocol_ = protocol; }

  // Size of the client's output, earlier replies included.
  size_t output_bytes() const { return out_->size(); }

  // Removes what was written since output_bytes() returned `size`.
  void Undo(size_t size) { out_->resize(size); }

  // Adds whole replies of another writer with the same protocol.
  void Append(std::string_view replies) { out_->append(replies); }

  void Ok() { out_->append("+OK\r\n"); }

  void Simple(std::string_view text);

  // `message` begins with its code: "ERR syntax error". Line ends in it become spaces, so that a
  // client's bytes quoted in a message can't look like another reply.
  void Error(std::string_view message);

  void Integer(int64_t value);
  void Bulk(std::string_view bytes);

  // A bulk string in parts: `size` bytes of Append() and AppendZeros() must come before EndBulk().
  void BeginBulk(size_t size);

  void AppendZeros(size_t count) { out_->append(count, '\0'); }

  void EndBulk() { out_->append("\r\n"); }

  void BulkInteger(int64_t value);
  void Double(double value);

  // As Double(double), for a number that is text already.
  void Double(std::string_view digits);

  // A bulk string in both protocols.
  void BulkDouble(double value);
  void Boolean(bool value);

  void Null();
  void NullArray();

  // An integer of any size, as text.
  void BigNumber(std::string_view digits);

  // Text for people: INFO, CLIENT LIST. `format` has three letters.
  void Verbatim(std::string_view text, std::string_view format = "txt");

  // Array(), Map(), Set() and Push() write only the header. The elements follow as separate
  // replies; a map has two per entry.
  void Array(size_t size) { Head('*', size); }

  void Map(size_t size);
  void Set(size_t size);
  void Push(size_t size);

 private:
  bool is_resp3() const { return protocol_ == Protocol::kResp3; }

  void Head(char kind, uint64_t size);

  std::string* const out_;
  Protocol protocol_;
};

}  // namespace nokv::resp
