#include "gateway/script/chunk.h"

#include "gateway/script/context.h"

namespace nokv::script {
namespace {

// Every chunk begins with a space, because Lua takes one that begins with an escape for compiled
// code.
constexpr std::string_view kBeginning = " ";

// The compiler gets the text in parts, and the time is checked between them.
constexpr size_t kChunkPartBytes = 16 << 10;
constexpr uint64_t kCompileNanosMax = 5'000'000'000;  // Outside of a run, which has its own limit.

struct ChunkReader {
  std::string_view text = {};  // What the compiler hasn't got yet.
  int reads = 0;
  uint64_t end_nanos = 0;  // Set by the first check.
};

const char* Give(std::string_view piece, size_t* size) {
  *size = piece.size();
  return piece.data();
}

void CheckCompileTime(lua_State* lua, ChunkReader& reader) {
  luaL_checkstack(lua, 3, "too many nested functions");  // For an error.
  Context& context = ContextOf(lua);
  if (context.run != nullptr) return CheckTime(lua);
  const uint64_t now_nanos = context.clock.MonotonicNanos();
  if (reader.end_nanos == 0) reader.end_nanos = now_nanos + kCompileNanosMax;
  if (now_nanos >= reader.end_nanos) Raise(lua, "NoKV: compiling takes too long");
}

const char* GivePart(lua_State* lua, ChunkReader& reader, size_t* size) {
  const std::string_view part = reader.text.substr(0, kChunkPartBytes);
  reader.text.remove_prefix(part.size());
  if (!reader.text.empty()) CheckCompileTime(lua, reader);
  return Give(part, size);
}

const char* ReadText(lua_State* lua, void* data, size_t* size) {
  auto& reader = *static_cast<ChunkReader*>(data);
  if (++reader.reads == 1) return Give(kBeginning, size);
  return GivePart(lua, reader, size);
}

const char* ReadPiece(lua_State* lua, void* data, size_t* size) {
  auto& reader = *static_cast<ChunkReader*>(data);
  if (++reader.reads == 1) return Give(kBeginning, size);
  if (!reader.text.empty()) return GivePart(lua, reader, size);
  luaL_checkstack(lua, 2, "too many nested functions");
  lua_pushvalue(lua, 1);
  lua_call(lua, 0, 1);
  if (lua_isnil(lua, -1)) return Give({}, size);
  if (lua_isstring(lua, -1) == 0) luaL_error(lua, "reader function must return a string");
  lua_replace(lua, 3);  // Keeps the piece in memory while Lua reads it.
  reader.text = TextAt(lua, 3);
  return GivePart(lua, reader, size);
}

// Lua 5.1 doesn't protect the chunk's name from its own garbage collector. A second reference on
// the stack does.
int Load(lua_State* lua, lua_Reader read, ChunkReader reader, const char* name) {
  lua_pushstring(lua, name);
  const int failure = lua_load(lua, read, &reader, name);
  lua_remove(lua, -2);
  return failure;
}

}  // namespace

int LoadText(lua_State* lua, std::string_view text, const char* name) {
  return Load(lua, ReadText, {.text = text}, name);
}

int LoadPieces(lua_State* lua, const char* name) { return Load(lua, ReadPiece, {}, name); }

}  // namespace nokv::script
