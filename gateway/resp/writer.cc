#include "gateway/resp/writer.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstddef>

namespace nokv::resp {
namespace {

constexpr size_t kNumberBytesMax = 32;

template <typename T>
std::string_view Digits(T value, char (&buffer)[kNumberBytesMax]) {
  const std::to_chars_result result = std::to_chars(buffer, buffer + kNumberBytesMax, value);
  return {buffer, static_cast<size_t>(result.ptr - buffer)};
}

std::string_view DoubleDigits(double value, char (&buffer)[kNumberBytesMax]) {
  constexpr int kDigits = 17;
  if (std::isnan(value)) return "nan";
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  const std::to_chars_result result =
      std::to_chars(buffer, buffer + kNumberBytesMax, value, std::chars_format::general, kDigits);
  return {buffer, static_cast<size_t>(result.ptr - buffer)};
}

}  // namespace

std::string DoubleToText(double value) {
  char buffer[kNumberBytesMax];
  return std::string(DoubleDigits(value, buffer));
}

void Writer::Head(char kind, uint64_t size) {
  char buffer[kNumberBytesMax + 3];
  buffer[0] = kind;
  char* end = std::to_chars(buffer + 1, buffer + kNumberBytesMax, size).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out_->append(buffer, static_cast<size_t>(end - buffer));
}

void Writer::Simple(std::string_view text) {
  out_->push_back('+');
  out_->append(text);
  out_->append("\r\n");
}

void Writer::Error(std::string_view message) {
  out_->push_back('-');
  const size_t start = out_->size();
  out_->append(message);
  std::replace_if(
      out_->begin() + static_cast<ptrdiff_t>(start), out_->end(),
      [](char c) { return c == '\r' || c == '\n'; }, ' ');
  out_->append("\r\n");
}

void Writer::Integer(int64_t value) {
  if (value >= 0) return Head(':', static_cast<uint64_t>(value));
  char buffer[kNumberBytesMax];
  out_->push_back(':');
  out_->append(Digits(value, buffer));
  out_->append("\r\n");
}

void Writer::Bulk(std::string_view bytes) {
  constexpr size_t kShortBytesMax = 99;
  if (bytes.size() > kShortBytesMax) {
    Head('$', bytes.size());
    out_->append(bytes);
    out_->append("\r\n");
    return;
  }
  // For a short string, each append takes longer than copying it once more.
  char buffer[kShortBytesMax + sizeof("$99\r\n\r\n")];
  char* end = buffer;
  *end++ = '$';
  if (bytes.size() >= 10) *end++ = static_cast<char>('0' + bytes.size() / 10);
  *end++ = static_cast<char>('0' + bytes.size() % 10);
  end = std::copy_n("\r\n", 2, end);
  end = std::copy(bytes.begin(), bytes.end(), end);
  end = std::copy_n("\r\n", 2, end);
  out_->append(buffer, static_cast<size_t>(end - buffer));
}

void Writer::BeginBulk(size_t size) {
  Head('$', size);
  if (const size_t bytes = out_->size() + size + 2; bytes > out_->capacity()) out_->reserve(bytes);
}

void Writer::BulkInteger(int64_t value) {
  char buffer[kNumberBytesMax];
  Bulk(Digits(value, buffer));
}

void Writer::Double(double value) {
  char buffer[kNumberBytesMax];
  Double(DoubleDigits(value, buffer));
}

void Writer::Double(std::string_view digits) {
  if (!is_resp3()) return Bulk(digits);
  out_->push_back(',');
  out_->append(digits);
  out_->append("\r\n");
}

void Writer::BulkDouble(double value) {
  char buffer[kNumberBytesMax];
  Bulk(DoubleDigits(value, buffer));
}

void Writer::Boolean(bool value) {
  if (is_resp3()) {
    out_->append(value ? "#t\r\n" : "#f\r\n");
  } else {
    Integer(value ? 1 : 0);
  }
}

void Writer::Null() { out_->append(is_resp3() ? "_\r\n" : "$-1\r\n"); }

void Writer::NullArray() { out_->append(is_resp3() ? "_\r\n" : "*-1\r\n"); }

void Writer::BigNumber(std::string_view digits) {
  if (!is_resp3()) return Bulk(digits);
  out_->push_back('(');
  out_->append(digits);
  out_->append("\r\n");
}

void Writer::Verbatim(std::string_view text, std::string_view format) {
  if (!is_resp3()) return Bulk(text);
  Head('=', format.size() + 1 + text.size());
  out_->append(format);
  out_->push_back(':');
  out_->append(text);
  out_->append("\r\n");
}

void Writer::Map(size_t size) {
  if (is_resp3()) {
    Head('%', size);
  } else {
    Head('*', 2 * size);
  }
}

void Writer::Set(size_t size) { Head(is_resp3() ? '~' : '*', size); }

void Writer::Push(size_t size) { Head(is_resp3() ? '>' : '*', size); }

}  // namespace nokv::resp
