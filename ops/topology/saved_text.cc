#include "ops/topology/saved_text.h"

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

// A file may mix the kinds of line ends. One that was converted twice has CR CR LF.
std::string WithPlainLineEnds(std::string_view text) {
  std::string plain;
  plain.reserve(text.size());
  size_t returns = 0;
  for (const char byte : text) {
    if (byte == '\r') {
      ++returns;
      continue;
    }
    plain.append(byte == '\n' ? 0 : returns, '\n');
    plain.push_back(byte);
    returns = 0;
  }
  return plain.append(returns, '\n');
}

}  // namespace

absl::StatusOr<std::string> DecodeSavedText(std::string bytes) {
  if (bytes.starts_with("\xff\xfe") || bytes.starts_with("\xfe\xff")) {
    ASSIGN_OR_RETURN(bytes, FromUtf16(std::move(bytes)));
  }
  if (bytes.starts_with(kUtf8Mark)) bytes.erase(0, kUtf8Mark.size());
  return WithPlainLineEnds(bytes);
}

}  // namespace nokv::config
