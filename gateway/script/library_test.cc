// cjson, cmsgpack, struct and bit. The expected values are those of redis-server 7.0.15.
#include "gateway/script/test_script.h"

namespace nokv::script {
namespace {

// Returns the value of the expression as text, without the framing of the reply.
std::string Value(ScriptRunner& run, std::string_view expression) {
  const std::string reply = run("return tostring(" + std::string(expression) + ")");
  if (reply[0] != '$') return reply;
  const size_t start = reply.find('\n') + 1;
  return reply.substr(start, reply.size() - start - 2);
}

std::string Raised(std::string_view text) {
  return Failed("ERR user_script:1: " + std::string(text));
}

TEST_CASE("cjson writes JSON", "[script]") {
  ScriptRunner run;
  CHECK(Value(run, "cjson.encode({1, 2, {a = 'x/\"\\1\\127\\n'}})") ==
        R"([1,2,{"a":"x\/\"\u0001\u007f\n"}])");
  CHECK(Value(run, "cjson.encode({1/3, 1e100, -0.0, 2^53, true, cjson.null})") ==
        "[0.33333333333333,1e+100,-0,9.007199254741e+15,true,null]");
  CHECK(Value(run, "cjson.encode({})") == "{}");
  CHECK(Value(run, "cjson.encode({[1] = 1, [2] = 2, [4] = 3})") == "[1,2,null,3]");
  CHECK(Value(run, "cjson.encode({[1.5] = 1})") == R"({"1.5":1})");
  CHECK(Value(run, "cjson.encode({[1] = 1, [30] = 3})") ==
        Raised("Cannot serialise table: excessively sparse array"));
  CHECK(Value(run, "cjson.encode({0/0})") ==
        Raised("Cannot serialise number: must not be NaN or Inf"));
  CHECK(Value(run, "cjson.encode(tostring)") ==
        Raised("Cannot serialise function: type not supported"));
  CHECK(Value(run, "cjson.encode({[true] = 1})") ==
        Raised("Cannot serialise boolean: table key must be a number or string"));
  CHECK(Value(run, "cjson.encode()") ==
        Raised("bad argument #1 to 'encode' (expected 1 argument)"));
}

TEST_CASE("cjson has settings", "[script]") {
  ScriptRunner run;
  CHECK(run("cjson.encode_sparse_array(true) return cjson.encode({[30] = 3})") ==
        Bulk(R"({"30":3})"));
  CHECK(run("cjson.encode_invalid_numbers('null') return cjson.encode({0/0})") == Bulk("[null]"));
  CHECK(run("cjson.encode_invalid_numbers(true) return cjson.encode({0/0, 1/0})") ==
        Bulk("[nan,inf]"));
  CHECK(run("cjson.encode_max_depth(1) return cjson.encode({{}})") ==
        Raised("Cannot serialise, excessive nesting (2)"));
  CHECK(run("cjson.decode_max_depth(1) return cjson.decode('[[]]')") ==
        Raised("Found too many nested data structures (2) at character 2"));
  CHECK(run("cjson.decode_invalid_numbers(false) return cjson.decode('0x10')") ==
        Raised("Expected value but found invalid number at character 1"));
  CHECK(run("return {cjson.encode_sparse_array(), cjson.encode_keep_buffer()}") ==
        "*2\r\n$-1\r\n:1\r\n");
  CHECK(run("cjson.encode_number_precision(15)") ==
        Raised("bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14)"));
  CHECK(run("return cjson.new().encode({1})") == Bulk("[1]"));
}

TEST_CASE("each result of cjson.new has its own settings", "[script]") {
  ScriptRunner run;
  CHECK(
      run("local a, b = cjson.new(), cjson.new() a.encode_number_precision(3) collectgarbage() "
          "return a.encode(1.23456) .. ' ' .. b.encode(1.23456) .. ' ' .. cjson.encode(1.23456)") ==
      Bulk("1.23 1.23456 1.23456"));
  CHECK(run("cjson.decode_max_depth(1) return #cjson.new().new().decode('[[]]')") == ":1\r\n");
}

TEST_CASE("cjson reads JSON", "[script]") {
  ScriptRunner run;
  CHECK(
      run(R"(local t = cjson.decode(' {"a" : [1, -2.5e1, "x\\n\\u00e9\\ud83d\\ude00"], "b":null} ')
               return {t.a[1], t.a[2], t.a[3], t.b == cjson.null})") ==
      "*4\r\n:1\r\n:-25\r\n" + Bulk("x\n\xc3\xa9\xf0\x9f\x98\x80") + ":1\r\n");
  CHECK(Value(run, "cjson.decode('inf')") == "inf");
  CHECK(Value(run, "cjson.decode('0x10')") == "16");
  const auto error = [&run](const std::string& text) {
    const std::string reply = run("return cjson.decode(ARGV[1])", {}, {text});
    const std::string start = "-ERR user_script:1: Expected ";
    const size_t end = reply.find(" script: ");
    return reply.starts_with(start) ? reply.substr(start.size(), end - start.size()) : reply;
  };
  CHECK(error("[1,]") == "value but found T_ARR_END at character 4");
  CHECK(error("{\"a\":1,}") == "object key string but found T_OBJ_END at character 8");
  CHECK(error("") == "value but found T_END at character 1");
  CHECK(error("\"abc") == "value but found unexpected end of string at character 5");
  CHECK(error("\"\\q\"") == "value but found invalid escape code at character 2");
  CHECK(error("\"\\u12\"") == "value but found invalid unicode escape code at character 2");
  CHECK(error("\"\\udc00\"") == "value but found invalid unicode escape code at character 2");
  CHECK(error("[1 2]") == "comma or array end but found T_NUMBER at character 4");
  CHECK(error("{1:2}") == "object key string but found T_NUMBER at character 2");
  CHECK(error("{\"a\" 1}") == "colon but found T_NUMBER at character 6");
  CHECK(error("tru") == "value but found invalid token at character 1");
  CHECK(error("[1] x") == "the end but found invalid token at character 5");
  CHECK(error("-") == "value but found invalid number at character 1");
}

std::string Hex(ScriptRunner& run, const std::string& expression) {
  return Value(run,
               "(" + expression + "):gsub('.', function(c) return ('%02x'):format(c:byte()) end)");
}

TEST_CASE("cmsgpack writes and reads MessagePack", "[script]") {
  ScriptRunner run;
  CHECK(Hex(run, "cmsgpack.pack(0.1)") == "cb3fb999999999999a");
  CHECK(Hex(run, "cmsgpack.pack(-1099511627776)") == "d3ffffff0000000000");
  CHECK(Hex(run, "cmsgpack.pack(1, -1, -33, 200, 60000, 2^31, 2^40, -200, -40000, 0.5)") ==
        "01ffd0dfccc8cdea60ce80000000cf0000010000000000d1ff38d2ffff63c0ca3f000000");
  CHECK(Hex(run, "cmsgpack.pack({1, 2}, {a = 'x'}, {}, nil, true, false, tostring)") ==
        "92010281a161a17890c0c3c2c0");
  const std::string round_trip = R"(
    local long = ('x'):rep(300)
    local list = {} for i = 1, 70000 do list[i] = i % 5 end
    local value = {long, ('y'):rep(70000), ('z'):rep(200), list, {k = -5, [2.5] = true}}
    local back = cmsgpack.unpack(cmsgpack.pack(value))
    return {back[1] == long, #back[2], #back[3], #back[4], back[4][70000], back[5].k,
            back[5][2.5]})";
  run.has_time_limit = false;
  CHECK(run(round_trip) == "*7\r\n:1\r\n:70000\r\n:200\r\n:70000\r\n:0\r\n:-5\r\n:1\r\n");
  CHECK(run("local a = {} a.a = a return #cmsgpack.pack(a)") == ":49\r\n");
  CHECK(run("return {cmsgpack.unpack('\\1\\2\\3')}") == "*3\r\n:1\r\n:2\r\n:3\r\n");
  CHECK(run("return {cmsgpack.unpack_limit('\\1\\2\\3', 2)}") == "*3\r\n:2\r\n:1\r\n:2\r\n");
  CHECK(run("return {cmsgpack.unpack_one('\\1\\2\\3', 2)}") == "*2\r\n:-1\r\n:3\r\n");
}

TEST_CASE("cmsgpack refuses invalid input", "[script]") {
  ScriptRunner run;
  CHECK(run("return cmsgpack.pack()") ==
        Raised("bad argument #0 to 'pack' (MessagePack pack needs input.)"));
  CHECK(run("return cmsgpack.unpack('\\193')") == Raised("Bad data format in input."));
  for (const std::string_view text : {"\\217", "\\217\\5abc", "\\221", "\\221\\255\\255\\255\\255",
                                      "\\219\\255\\255\\255\\255", "\\129\\1", "\\203\\1"}) {
    CHECK(run("return cmsgpack.unpack('" + std::string(text) + "')") ==
          Raised("Missing bytes in input."));
  }
  CHECK(run("return cmsgpack.unpack_one('\\1', 5)") ==
        Raised("Start offset 5 greater than input length 1."));
  CHECK(run("return cmsgpack.unpack_one('\\1', -5)") ==
        Raised("Invalid request to unpack with offset of -5 and limit of 1."));
}

TEST_CASE("struct packs and unpacks", "[script]") {
  ScriptRunner run;
  CHECK(Hex(run, "struct.pack('>I4hsc2', 1, -2, 'ab', 'xyz')") == "00000001fffe6162007879");
  CHECK(Hex(run, "struct.pack('<i3!4bi4x', -2, 1, 5)") ==
        "feffff0105000000"
        "00");
  CHECK(Hex(run, "struct.pack('>fd', 0.5, -1)") == "3f000000bff0000000000000");
  CHECK(run("return {struct.unpack('>I4hsc2', '\\0\\0\\0\\1\\255\\254ab\\0xy')}") ==
        "*5\r\n:1\r\n:-2\r\n" + Bulk("ab") + Bulk("xy") + ":12\r\n");
  CHECK(run("return {struct.unpack('bc0', '\\3abc')}") == "*2\r\n" + Bulk("abc") + ":5\r\n");
  CHECK(run("return {struct.unpack('b', 'ab', 2)}") == "*2\r\n:98\r\n:3\r\n");
  CHECK(run("return struct.size('>!8bd')") == ":16\r\n");
  CHECK(run("return struct.pack('q', 1)") ==
        Raised("bad argument #1 to 'pack' (invalid format option 'q')"));
  CHECK(run("return struct.pack('i33', 1)") ==
        Raised("integral size 33 is larger than limit of 32"));
  CHECK(run("return struct.pack('i99999999999', 1)") == Raised("integral size overflow"));
  CHECK(run("return struct.pack('!3b', 1)") == Raised("alignment 3 is not a power of 2"));
  CHECK(run("return struct.pack('c5', 'a')") ==
        Raised("bad argument #3 to 'pack' (string too short)"));
  CHECK(run("return struct.unpack('I4', 'a')") ==
        Raised("bad argument #2 to 'unpack' (data string too short)"));
  CHECK(run("return struct.unpack('s', 'a', 99)") ==
        Raised("bad argument #2 to 'unpack' (data string too short)"));
  CHECK(run("return struct.unpack('b', 'a', 0)") ==
        Raised("bad argument #3 to 'unpack' (offset must be 1 or greater)"));
  CHECK(run("return struct.unpack('c0', 'a')") == Raised("format 'c0' needs a previous size"));
}

TEST_CASE("bit has operations on 32-bit integers", "[script]") {
  ScriptRunner run;
  CHECK(run("return {bit.band(7, 3), bit.bor(1, 2, 4), bit.bxor(5, 1), bit.bnot(0)}") ==
        "*4\r\n:3\r\n:7\r\n:4\r\n:-1\r\n");
  CHECK(run("return {bit.lshift(1, 31), bit.rshift(-8, 1), bit.arshift(-8, 1)}") ==
        "*3\r\n:-2147483648\r\n:2147483644\r\n:-4\r\n");
  CHECK(run("return {bit.rol(0x12345678, 8), bit.ror(1, 1), bit.bswap(1), bit.tobit(2^32 + 5)}") ==
        "*4\r\n:878082066\r\n:-2147483648\r\n:16777216\r\n:5\r\n");
  CHECK(run("return {bit.tohex(255), bit.tohex(255, -4), bit.tohex(65535, -2147483648)}") ==
        "*3\r\n" + Bulk("000000ff") + Bulk("00FF") + Bulk("0000FFFF"));
  CHECK(run("return bit.band('x')") ==
        Raised("bad argument #1 to 'band' (number expected, got string)"));
}

}  // namespace
}  // namespace nokv::script
