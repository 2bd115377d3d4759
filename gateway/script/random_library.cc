// math.random() and math.randomseed(). A seed gives the same numbers as in Redis, which uses the
// generator of POSIX's lrand48(). Each run of a script begins with a seed from the caller, so that
// a script that has to run again gets the same numbers.
#include "gateway/script/context.h"
#include "gateway/script/libraries.h"

#include <cmath>

namespace nokv::script {
namespace {

// The next number in [0, 1).
double NextRandom(RunState& run) {
  constexpr uint64_t kFactor = 0x5DEECE66D;
  constexpr uint64_t kIncrement = 0xB;
  constexpr uint64_t kMask = (uint64_t{1} << 48) - 1;
  constexpr uint64_t kNumbers = INT32_MAX;
  run.random = (run.random * kFactor + kIncrement) & kMask;
  return static_cast<double>((run.random >> 17) % kNumbers) / static_cast<double>(kNumbers);
}

int RandomNumber(lua_State* lua) {
  const double number = NextRandom(RunOf(lua));
  const int arguments = lua_gettop(lua);
  if (arguments > 2) return luaL_error(lua, "wrong number of arguments");
  if (arguments == 0) {
    lua_pushnumber(lua, number);
    return 1;
  }
  const double low = arguments == 1 ? 1 : luaL_checkint(lua, 1);
  const double high = luaL_checkint(lua, arguments);
  luaL_argcheck(lua, low <= high, arguments, "interval is empty");
  lua_pushnumber(lua, std::floor(number * (high - low + 1)) + low);
  return 1;
}

int SetRandomSeed(lua_State* lua) {
  const int seed = luaL_checkint(lua, 1);
  RunOf(lua).random = uint64_t{static_cast<uint32_t>(seed)} << 16 | 0x330E;
  return 0;
}

constexpr luaL_Reg kRandomFunctions[] = {
    {"random", RandomNumber}, {"randomseed", SetRandomSeed}, {nullptr, nullptr}};

}  // namespace

void AddRandomFunctions(lua_State* lua) {
  luaL_register(lua, LUA_MATHLIBNAME, kRandomFunctions);
  lua_pop(lua, 1);
}

}  // namespace nokv::script
