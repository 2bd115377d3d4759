#include "gateway/rdb/value_reader.h"

#include "gateway/text/floats.h"
#include "gateway/text/words.h"
#include "gateway/types/field_expiries.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

namespace nokv::command {
namespace {

constexpr uint8_t kOldModuleType = 6;
constexpr uint8_t kModuleType = 7;
constexpr uint8_t kExpiringTableType = 24;
constexpr uint8_t kExpiringListpackType = 25;
constexpr uint8_t kArrayType = 28;
constexpr uint8_t kTemplateTypeMax = 32;
constexpr uint8_t kTemplateOpcode = 242;

std::optional<double> ParseDumpedScore(std::string_view text) {
  // This is much faster than ParseDouble(), which knows more forms.
  double score = 0;
  const char* const end = text.data() + text.size();
  const std::from_chars_result result = std::from_chars(text.data(), end, score);
  return result.ec == std::errc() && result.ptr == end ? score : ParseDouble(text);
}

std::optional<double> ReadTextScore(RdbInput& input) {
  const uint8_t size = input.Byte();
  if (size == 0xfd) return std::nullopt;  // NaN.
  if (size > 0xfd) return size == 0xfe ? HUGE_VAL : -HUGE_VAL;
  char text[0xfd];
  input.Copy(text, size);
  return ParseDumpedScore({text, size});
}

void SkipArray(RdbInput& input) {
  enum Tag : uint64_t { kText = 0, kInteger = 1, kDouble = 2, kShortText = 3 };

  uint64_t left = input.Length();
  if (input.Length() != 0) input.Length();  // The position of ARINSERT.
  for (; left > 0 && input.ok(); --left) {
    input.Length();
    const uint64_t tag = input.Length();
    if (tag == kText || tag == kShortText) {
      input.SkipString();
    } else if (tag == kInteger || tag == kDouble) {
      input.Skip(sizeof(uint64_t));
    } else {
      input.Refuse("an element of an array has an unknown tag");
    }
  }
}

}  // namespace

void SkipModuleItems(RdbInput& input) {
  enum Item : uint64_t { kLast = 0, kSigned, kUnsigned, kFloat, kDouble, kText };

  for (uint64_t item = input.Length(); item != kLast && input.ok(); item = input.Length()) {
    if (item == kSigned || item == kUnsigned) {
      input.Length();
    } else if (item == kFloat || item == kDouble) {
      input.Skip(item == kFloat ? sizeof(float) : sizeof(double));
    } else if (item == kText) {
      input.SkipString();
    } else {
      input.Refuse("the data of a module has an unknown item");
    }
  }
}

void SkipKeyMetadata(RdbInput& input) {
  for (uint64_t classes = input.Length(); classes > 0 && input.ok(); --classes) {
    input.Skip(sizeof(uint32_t));  // The name, version and flags of the class.
    SkipModuleItems(input);
  }
}

// The ID has nine characters of 6 bits, and a version of 10 bits.
std::string ModuleTypeName(uint64_t id) {
  constexpr std::string_view kCharacters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name.push_back(kCharacters[id >> shift & 63]);
  return name;
}

ValueReader::Layout ValueReader::LayoutOf(uint8_t type, RdbDialect dialect) {
  using Type = backend::ObjectType;
  using Form = CompactForm;
  using Format = StreamReader::Format;
  static constexpr Layout kLayouts[] = {
      /* 0 */ {Type::kString, Shape::kString},
      /* 1 */ {Type::kList, Shape::kStrings},
      /* 2 */ {Type::kSet, Shape::kStrings},
      /* 3 */ {Type::kSortedSet, Shape::kTextScores},
      /* 4 */ {Type::kHash, Shape::kPairs},
      /* 5 */ {Type::kSortedSet, Shape::kBinaryScores},
      /* 6 */ {},
      /* 7 */ {},
      /* 8 */ {},
      /* 9 */ {Type::kHash, Shape::kCompact, Form::kZipmap},
      /* 10 */ {Type::kList, Shape::kCompact, Form::kZiplist},
      /* 11 */ {Type::kSet, Shape::kCompact, Form::kIntset},
      /* 12 */ {Type::kSortedSet, Shape::kCompact, Form::kZiplist},
      /* 13 */ {Type::kHash, Shape::kCompact, Form::kZiplist},
      /* 14 */ {Type::kList, Shape::kNodes, Form::kZiplist},
      /* 15 */ {Type::kStream, Shape::kStream, Form::kListpack, Format::kFirst},
      /* 16 */ {Type::kHash, Shape::kCompact},
      /* 17 */ {Type::kSortedSet, Shape::kCompact},
      /* 18 */ {Type::kList, Shape::kMixedNodes},
      /* 19 */ {Type::kStream, Shape::kStream, Form::kListpack, Format::kCounters},
      /* 20 */ {Type::kSet, Shape::kCompact},
      /* 21 */ {Type::kStream, Shape::kStream, Form::kListpack, Format::kActiveTimes},
      /* 22 */ {Type::kHash, Shape::kExpiryFirst},
      /* 23 */ {Type::kHash, Shape::kTriples},
      /* 24 */ {Type::kHash, Shape::kExpiryFirst},
      /* 25 */ {Type::kHash, Shape::kTriples},
      /* 26 */ {Type::kStream, Shape::kStream, Form::kListpack, Format::kProducers},
      /* 27 */ {Type::kStream, Shape::kStream, Form::kListpack, Format::kReleases},
  };
  if (dialect == RdbDialect::kValkey && type > kSharedTypeMax) {
    return type == kSharedTypeMax + 1 ? Layout{Type::kHash, Shape::kExpiryLast} : Layout();
  }
  return type < std::size(kLayouts) ? kLayouts[type] : Layout();
}

std::string ValueReader::NameIfUnknown(uint8_t type, RdbDialect dialect) {
  const bool is_redis = dialect == RdbDialect::kRedis;
  const bool is_skipped = type == kModuleType || (is_redis && type == kArrayType);
  if (is_skipped || LayoutOf(type, dialect).shape != Shape::kUnknown) return {};
  if (is_redis && ((type > kArrayType && type <= kTemplateTypeMax) || type == kTemplateOpcode)) {
    return fmt::format("hash templates (type {} of Redis)", type);
  }
  return fmt::format("the unknown type {} of {}", type, is_redis ? "Redis" : "Valkey");
}

bool ValueReader::Begin(uint8_t type) {
  layout_ = LayoutOf(type, dialect_);
  unsupported_.clear();
  words_.Clear();
  ClearPartBuffer(&buffer_);
  compact_ = {};
  left_ = expiry_base_ms_ = 0;
  is_first_ = true;
  switch (layout_.shape) {
    case Shape::kUnknown:
      SkipOtherType(type);
      break;
    case Shape::kString:
      BeginString();
      break;
    case Shape::kStream:
      stream_.Begin(layout_.format);
      break;
    case Shape::kExpiryFirst:
      if (type == kExpiringTableType) expiry_base_ms_ = input_.Fixed<uint64_t>() - 1;
      left_ = input_.Length();
      break;
    case Shape::kTriples:
      if (type == kExpiringListpackType) input_.Skip(sizeof(uint64_t));
      ReadNode();
      break;
    case Shape::kCompact:
      left_ = 1;
      break;
    default:
      left_ = input_.Length();
  }
  is_done_ = !unsupported_.empty() || !input_.ok();
  return !is_done_;
}

void ValueReader::SkipOtherType(uint8_t type) {
  if (type == kModuleType) {
    unsupported_ = fmt::format("values of modules (type {})", ModuleTypeName(input_.Length()));
    SkipModuleItems(input_);
  } else if (type == kArrayType && dialect_ == RdbDialect::kRedis) {
    unsupported_ = "arrays";
    SkipArray(input_);
  } else if (type == kOldModuleType) {
    input_.Refuse("only its module can read a value from a release candidate of Redis 4.0");
  } else {
    input_.Refuse(fmt::format("a value has the unknown type {}", type));
  }
}

void ValueReader::BeginString() {
  string_ = input_.BeginString();
  if (string_.size <= kStringBytesMax) return;
  unsupported_ = "strings of more than 512 MiB";
  input_.SkipString(string_);
}

void ValueReader::ReadPart(ValuePart* part) {
  part->type = layout_.type;
  part->is_first = is_first_;
  if (!is_first_) words_.Clear();
  if (layout_.shape == Shape::kString) {
    part->words.assign(1, ReadStringPart());
    is_done_ = string_.left == 0;
  } else if (layout_.shape == Shape::kStream) {
    stream_.ReadPart();
    words_.View(&part->words);
    is_done_ = stream_.is_done();
    if (stream_.has_producers()) unsupported_ = "the IDs that a stream remembers for XADD IDMP";
  } else {
    ReadElements();
    words_.View(&part->words);
    is_done_ = !has_elements();
  }
  part->expiries_ms = std::exchange(expiries_ms_, {});
  is_first_ = false;
  is_done_ |= !input_.ok();
  part->is_last = is_done_;
}

std::string_view ValueReader::ReadStringPart() {
  const size_t kept = std::min(buffer_.size(), RdbInput::kWindowBytes);
  if (kept < buffer_.size()) buffer_.erase(0, buffer_.size() - kept);
  input_.Continue(&string_, words_.limits().bytes_max, &buffer_);
  return std::string_view(buffer_).substr(kept);
}

void ValueReader::ReadElements() {
  while (has_elements() && input_.ok() && !words_.is_full()) {
    if (compact_.is_done()) {
      ReadElement();
    } else {
      ReadCompactElement();
    }
  }
}

// Reads the next element or node of the input.
void ValueReader::ReadElement() {
  --left_;
  const Shape shape = layout_.shape;
  if (shape == Shape::kCompact || shape == Shape::kNodes) return ReadNode();
  if (shape == Shape::kMixedNodes) {
    const uint64_t form = input_.Length();
    if (form == static_cast<uint64_t>(ListNodeForm::kListpack)) return ReadNode();
    if (form != static_cast<uint64_t>(ListNodeForm::kElement)) {
      return input_.Refuse("a node of a list has an unknown form");
    }
  }
  if (shape == Shape::kExpiryFirst) AddExpiry(input_.Length());
  words_.Read(input_);
  if (layout_.type == backend::ObjectType::kHash) words_.Read(input_);
  if (shape == Shape::kExpiryLast) {
    const auto time = input_.Fixed<int64_t>();
    AddExpiry(time == -1 ? 0 : static_cast<uint64_t>(std::max<int64_t>(time, 1)));
  }
  if (shape == Shape::kTextScores) AddScore(ReadTextScore(input_));
  if (shape == Shape::kBinaryScores) AddScore(input_.Fixed<double>());
  words_.CountElement();
}

void ValueReader::ReadNode() {
  input_.ReadString(&buffer_);
  compact_ = CompactReader(layout_.form, buffer_);
}

void ValueReader::ReadCompactElement() {
  words_.Add(NextCompact());
  if (layout_.type == backend::ObjectType::kHash) words_.Add(NextCompact());
  if (layout_.shape == Shape::kTriples) {
    const int64_t time = NextCompact().integer.value_or(-1);
    if (time < 0) input_.Refuse("the expiry of a field is not a time");
    AddExpiry(static_cast<uint64_t>(time));
  }
  if (layout_.type == backend::ObjectType::kSortedSet) {
    const CompactElement score = NextCompact();
    AddScore(score.integer ? static_cast<double>(*score.integer) : ParseDumpedScore(score.text));
  }
  words_.CountElement();
}

CompactElement ValueReader::NextCompact() {
  CompactElement element;
  if (!compact_.Next(&element)) input_.Refuse("a compact list of elements can't be decoded");
  return element;
}

// Valkey allows times beyond our limit, which is thousands of years away.
void ValueReader::AddExpiry(uint64_t time) {
  expiries_ms_.push_back(
      time == 0 ? 0 : std::clamp<uint64_t>(expiry_base_ms_ + time, 1, types::kFieldExpiryMsMax));
}

void ValueReader::AddScore(std::optional<double> score) {
  if (!score || std::isnan(*score)) return input_.Refuse("a score is not a number");
  words_.AddScore(*score);
}

}  // namespace nokv::command
