#include "cmd/config/saved_text.h"

#include <algorithm>
#include <cstdint>
#include <iconv.h>
#include <string_view>
#include <utility>

namespace nokv::config {
namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";

absl::StatusOr<std::string> FromUtf16(std::string bytes) {
  iconv_t converter = iconv_open("UTF-8", "UTF-16");
  if (reinterpret_cast<intptr_t>(converter) == -1) {
    return InvalidArgumentError("the text is UTF-16; save it as UTF-8");
  }
  std::string text(2 * bytes.size(), '\0');
  char* in = bytes.data();
  char* out = text.data();
  size_t in_left = bytes.size();
  size_t out_left = text.size();
  iconv(converter, &in, &in_left, &out, &out_left);
  iconv_close(converter);
  if (in_left > 0) {
    return InvalidArgumentError("the text is not valid UTF-16 at byte {}; save it as UTF-8",
                                bytes.size() - in_left);
  }
  text.resize(text.size() - out_left);
  return text;
}

// Beside LF, a CR may be part of a value. But a program that prints the text may have added one LF.
bool EndsLinesWithCr(std::string_view text) {
  if (text.ends_with("\r\n")) text.remove_suffix(1);
  return text.find('\n') == std::string_view::npos;
}

}  // namespace

absl::StatusOr<std::string> DecodeSavedText(std::string bytes) {
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
    ASSIGN_OR_RETURN(bytes, FromUtf16(std::move(bytes)));
  }
  if (bytes.starts_with(kUtf8Mark)) bytes.erase(0, kUtf8Mark.size());
  if (EndsLinesWithCr(bytes)) std::replace(bytes.begin(), bytes.end(), '\r', '\n');
  return bytes;
}

}  // namespace nokv::config
