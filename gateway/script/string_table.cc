#include "gateway/script/string_table.h"

#include <xxhash.h>

#include <climits>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string_view>

namespace nokv::script {

static_assert(LUA_VERSION_NUM == 501, "the structures below are those of Lua 5.1");

// The header of a string. The bytes and a zero follow it.
struct LuaString {
  LuaString* next;
  uint8_t type;
  uint8_t marks;
  uint8_t keyword;
  uint32_t hash;
  size_t size;
};

// The beginning of the state that all threads of an interpreter share.
struct LuaShared {
  LuaString** chains;
  uint32_t strings;
  int slots;  // A power of two.
  lua_Alloc allocate;
  void* allocator_data;
  uint8_t white;  // The collector's mark for new objects.
};

// The beginning of a lua_State.
struct LuaThread {
  void* next;
  uint8_t type;
  uint8_t marks;
  uint8_t status;
  void* top;
  void* base;
  LuaShared* shared;
};

// Private functions of Lua, and our replacement for luaS_newlstr().
void* ReallocateInLua(lua_State* lua, void* block, size_t old_size,
                      size_t size) asm("_Z13luaM_realloc_P9lua_StatePvmm");
void ResizeStringTable(lua_State* lua, int slots) asm("_Z11luaS_resizeP9lua_Statei");
LuaString* FindOrAddString(lua_State* lua, const char* bytes,
                           size_t size) asm("__wrap__Z12luaS_newlstrP9lua_StatePKcm");

namespace {

constexpr uint8_t kWhiteMarks = 3;  // The collector uses these two bits in turns.

// Shorter strings have the hash of Redis, so that the keys of a table come in the same order.
constexpr size_t kRedisHashBytesMax = 256;

uint32_t HashOfString(std::string_view text) {
  if (text.size() > kRedisHashBytesMax) {
    return static_cast<uint32_t>(XXH3_64bits(text.data(), text.size()));
  }
  auto hash = static_cast<uint32_t>(text.size());
  for (size_t i = text.size(); i-- > 0;) {
    hash ^= (hash << 5) + (hash >> 2) + static_cast<uint8_t>(text[i]);
  }
  return hash;
}

LuaShared& SharedOf(lua_State* lua) { return *reinterpret_cast<LuaThread*>(lua)->shared; }

char* BytesOfString(LuaString* string) { return reinterpret_cast<char*>(string + 1); }

}  // namespace

LuaString* FindOrAddString(lua_State* lua, const char* bytes, size_t size) {
  const std::string_view text(bytes, size);
  const uint32_t hash = HashOfString(text);
  LuaShared& shared = SharedOf(lua);
  LuaString*& chain = shared.chains[hash & static_cast<uint32_t>(shared.slots - 1)];
  for (LuaString* known = chain; known != nullptr; known = known->next) {
    if (known->hash != hash || std::string_view(BytesOfString(known), known->size) != text)
      continue;
    // A string with the other white mark is garbage that has not been freed yet. It lives again.
    if ((known->marks & kWhiteMarks & ~shared.white) != 0) known->marks ^= kWhiteMarks;
    return known;
  }
  void* const memory = ReallocateInLua(lua, nullptr, 0, sizeof(LuaString) + size + 1);
  auto* const added =
      new (memory) LuaString{.next = chain,
                             .type = LUA_TSTRING,
                             .marks = static_cast<uint8_t>(shared.white & kWhiteMarks),
                             .keyword = 0,
                             .hash = hash,
                             .size = size};
  BytesOfString(added)[text.copy(BytesOfString(added), size)] = '\0';
  chain = added;
  const bool is_crowded = ++shared.strings > static_cast<uint32_t>(shared.slots);
  if (is_crowded && shared.slots < INT_MAX / 2) ResizeStringTable(lua, 2 * shared.slots);
  return added;
}

bool HashesWholeStrings(lua_State* lua) {
  constexpr std::string_view kProbe = "This string is so long that Lua hashes only a part of it.";
  lua_pushlstring(lua, kProbe.data(), kProbe.size());
  const LuaString* const probe = reinterpret_cast<const LuaString*>(lua_tostring(lua, -1)) - 1;
  const bool is_ours = probe->hash == HashOfString(kProbe) && lua_objlen(lua, -1) == kProbe.size();
  lua_pop(lua, 1);
  return is_ours && SharedOf(lua).allocate == lua_getallocf(lua, nullptr);
}

}  // namespace nokv::script
