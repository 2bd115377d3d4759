"""Small Lua scripts and other commands about them. Their replies must be those of redis-server."""

# One script a line. They run one after the other.
LINES = r"""-- Values
return
return 1, 2
return nil
return true
return false
return -0
return 3.99
return -3.99
return 2^63
return 1e300
return 0/0
return 9007199254740993
return 'a\0b'
return {1, 2, nil, 4}
return {[0] = 1, 2}
return {{}, {{}, 'x'}}
return {true, false, string.rep}
return {ok = 'fine'}
return {ok = 'a\r\nb\r\n'}
return {ok = 'a\0b'}
return {ok = 1}
return {err = 'a'}
return {err = '-a b'}
return {err = 'a\r\nb\r\n'}
return {err = 1}
return {ok = 'x', err = 'y'}
return {double = 3.5}
return {map = {a = 1}}
return {set = {a = true}}
return {big_number = '12\r\n3'}
return {verbatim_string = {format = 'txt', string = 'x'}}
return {verbatim_string = {string = 'x'}}
return {verbatim_string = {format = 'txt'}}
return _G
redis.setresp(3) return {true, false}
redis.setresp(3) return redis.call('get', 'none')

-- Errors
x x
return 'a
error('x')
error('x', 0)
error('x', 2)
error()
error(true)
error({err = 'FOO bar'})
error({err = 'FOO'})
local x = nil; x.y = 1
return nil .. 'x'
return {} < {}
local t = {} t[nil] = 1
string.rep()
tostring()
local function f() return f() + 1 end return f()
return coroutine.wrap(function() error('x') end)()
return coroutine.wrap(function() redis.call('nosuch') end)()
return (
return [[x
return select(2, pcall(error, 'x'))
return {pcall(error, {err = 'A b'})}
return {pcall(error)}
return select(2, xpcall(error, function(e) return tostring(e) .. '!' end))
return {pcall(function(...) return ... end, 1, 2)}
local f = loadstring('error("x")') f()
local f = loadstring('error("x")', '@mine') f()
assert(false)
assert(false, 'why')
assert(nil, {})

-- Commands
return redis.call('set', 'k', 'v')
return redis.call('get', 'k')
return redis.call('GET', 'none')
return redis.call('incr', 'k')
return redis.pcall('incr', 'k')
return redis.call('mget', 'k', 'none')
return {pcall(redis.call, 'incr', 'k')}
return type(redis.pcall('incr', 'k'))
return cjson.encode(redis.pcall('nosuch'))
return redis.call()
return redis.pcall()
return redis.call({})
return redis.call('set', 'a', true)
return redis.call('nosuch')
return redis.pcall('nosuch')
return redis.call('get')
return redis.call('multi')
return redis.call('watch', 'k')
return redis.call('eval', 'return 1', 0)
return redis.call('object')
return redis.call('object', 'nosuch', 'x')
return redis.call('client', 'id')
return redis.call('config', 'get', 'save')
return redis.call('hello')
return redis.call('quit')
return redis.call('ping')
return redis.call('ping', 'x')
return redis.call('echo', 'x')
return redis.call('select', 99)
redis.call('select', 3) return redis.call('set', 'there', 1)
return redis.call('exists', 'there')
return #redis.call('time')
return redis.call('dbsize')
for _, n in ipairs({1, -0, 1.5, 0.1, 1e20}) do redis.call('append', 'n', n .. ',') end return redis.call('get', 'n')
for _, n in ipairs({-0, 1.5, 0.1, 1e15, 2^53 - 1}) do redis.call('append', 'm', n) end return redis.call('get', 'm')
redis.call('set', 'k', 'x') redis.call('incr', 'k')
return redis.call('get', 'k')
return redis.call('set', 'k', 'v', 'ex', 100)
return redis.call('ttl', 'k')
return redis.call('set', 'k', 'v', 'nx')
return redis.call('del', 'k', 'n', 'm')

-- The library redis
return redis.error_reply('My Err')
return redis.error_reply('MSG')
return redis.error_reply('')
return redis.error_reply('-A b')
return redis.error_reply('A b\r\n')
return redis.error_reply()
return redis.error_reply(1)
return redis.status_reply('fine')
return redis.status_reply(1)
return redis.sha1hex('Pizza & Mandolino')
return redis.sha1hex(1)
return redis.sha1hex()
redis.log(1)
redis.log('x', 'y')
redis.log(9, 'y')
redis.setresp()
redis.setresp(4)
redis.set_repl()
redis.set_repl(99)
redis.set_repl(redis.REPL_AOF)
return redis.breakpoint()
return redis.debug('x')
return redis.replicate_commands()
return redis.acl_check_cmd('get', 'x')
return redis.acl_check_cmd('nosuch')
return redis.nosuch
return redis.nosuch()
return {redis.REDIS_VERSION:sub(1, 2), bit.rshift(redis.REDIS_VERSION_NUM, 16)}
return {redis.LOG_DEBUG, redis.LOG_WARNING, redis.REPL_ALL}
local n = {} for k, v in pairs(redis) do n[#n + 1] = k .. type(v) end table.sort(n) return n

-- Protected tables
a = 1
return a
redis = 1
redis.call = 1
_G.x = 1
_G = {}
KEYS = 1
KEYS[1] = 5 return KEYS
setmetatable(_G, {})
getmetatable(_G).__index = {}
rawset(redis, 'x', 1)
table.insert(redis, 1)
getmetatable('').__index = 1
return rawget(redis, 'REPL_ALL')
return package
return print
return getfenv
local n = {} for k in pairs(_G) do if k:sub(1, 2) ~= '__' and k ~= 'os' and k ~= 'server' then n[#n + 1] = k end end table.sort(n) return n
local n = {} for k, v in pairs(string) do n[#n + 1] = k .. type(v) end table.sort(n) return n
local n = {} for k, v in pairs(table) do n[#n + 1] = k .. type(v) end table.sort(n) return n
local n = {} for k, v in pairs(math) do n[#n + 1] = k .. type(v) end table.sort(n) return n
local n = {} for k, v in pairs(coroutine) do n[#n + 1] = k .. type(v) end table.sort(n) return n
local n = {} for k, v in pairs(cjson) do n[#n + 1] = k .. type(v) end table.sort(n) return n
local n = {} for k, v in pairs(struct) do n[#n + 1] = k .. type(v) end table.sort(n) return n
local n = {} for k, v in pairs(bit) do n[#n + 1] = k .. type(v) end table.sort(n) return n

-- Functions of Lua
return next({})
return next({}, 1)
for k in pairs(5) do end
return {unpack({1, 2, 3}, 2)}
return unpack({1}, -2, 2147483647)
return #{unpack({1, 2, 3}, -1, 5)}
return unpack()
return collectgarbage()
return collectgarbage('x')
return collectgarbage('count') > 0
return setmetatable({}, 1)
return setmetatable(1, {})
return rawset({}, 1)
return rawget(1, 1)
return getmetatable(setmetatable({}, {__metatable = 'x'}))
setmetatable(setmetatable({}, {__metatable = 'x'}), {})
local t = {1, 2} table.insert(t, 1, 0) table.insert(t, 9) table.insert(t, 9, 8) return {#t, t[1], t[9]}
table.insert({}, 1, 2, 3)
table.insert({})
table.insert(1, 2)
return loadstring('return 7')()
return loadstring('x x')
return select(2, loadstring('x x'))
return select(2, loadstring('x x', '@mine'))
return select(2, loadstring('\27Lua'))
return loadstring(string.dump(function() return 1 end))
return load(5)
local p = {'return ', '8'} return load(function() return table.remove(p, 1) end)()
return tostring(1e15)
return tostring(0.1)
math.randomseed(10) return {tostring(math.random()), math.random(100), math.random(5, 10)}
math.randomseed(-7) return {tostring(math.random()), math.random(100), math.random(-5, 10)}
return math.random(0)
return math.random(2, 1)
return math.random(1, 2, 3)
return math.randomseed()
return string.rep('ab', 3)
return string.rep('x', -1)
return {string.find('a.b', '.', 1, true)}
return {string.find('abc', '(b)()')}
return {('k=v, x=y'):match('(%w+)=(%w+)')}
return string.gsub('abc', '%w', '%0%0')
return string.gsub('abc', '(', '')
return string.find('a', '[a')
return string.find('a', '%')
return string.find('a', '%f')
return string.match('a', '%1')
return string.gsub('hello', 'l', {l = 1})
return string.gsub('hello', 'l', function() return {} end)
return string.gsub('x', 'x', true)
return string.gfind('a', 'a')()
return string.find()
local n = {} for k, v in ('a=1, b=2'):gmatch('(%w+)=(%w+)') do n[#n + 1] = k .. v end return n

-- cjson
return cjson.encode({1, 2, {a = 'x/"\1\127\n\200'}})
return cjson.encode({1/3, 1e100, -0.0, 2^53, 1e15})
return cjson.encode({})
return cjson.encode({[1] = 1, [2] = 2, [4] = 3})
return cjson.encode({[1.5] = 1})
return cjson.encode({[1] = 1, [30] = 3})
return cjson.encode({0/0})
return cjson.encode({1/0})
return cjson.encode(tostring)
return cjson.encode({[true] = 1})
return cjson.encode()
return cjson.encode(1, 2)
return cjson.encode(cjson.null)
return cjson.encode(nil)
return cjson.encode('x')
return cjson.encode(1.5)
return cjson.encode_sparse_array()
return cjson.encode_max_depth(0)
return cjson.encode_keep_buffer('x')
return cjson.encode_number_precision(15)
return cjson.encode_max_depth(1, 2)
local t = {} for i = 1, 1001 do t = {t} end return cjson.encode(t)
return cjson.decode(('['):rep(1001))
return tostring(cjson.decode('inf'))
return tostring(cjson.decode('-inf'))
return tostring(cjson.decode('Infinity'))
return tostring(cjson.decode('nan'))
return tostring(cjson.decode('0x10'))
return tostring(cjson.decode('1e3'))

-- cmsgpack
return cmsgpack.pack(0.1, 0.5, 1/0, 1, -1, -33, 200, 60000, 2^31, 2^40, 2^63, -200, -40000, -2^31, -2^40, -0.0)
return cmsgpack.pack({1, 2}, {a = 'x'}, {}, nil, true, false, tostring, {[2] = 1}, {[1.5] = 1}, {[0] = 1})
return cmsgpack.pack(('x'):rep(31), ('x'):rep(32), ('x'):rep(255), ('x'):rep(256), ('x'):rep(65536))
local t = {} for i = 1, 20 do t[i] = i end return cmsgpack.pack(t)
local a = {} a.a = a return cmsgpack.pack(a)
return cmsgpack.pack()
return {cmsgpack.unpack('\1\2\3')}
return {cmsgpack.unpack_limit('\1\2\3', 2)}
return {cmsgpack.unpack_limit('\1\2\3', 9, 1)}
return {cmsgpack.unpack_limit('\1\2\3', 0)}
return {cmsgpack.unpack_one('\1\2\3', 2)}
return {cmsgpack.unpack_one('\1', 5)}
return cmsgpack.unpack()
return {cmsgpack.unpack_one('\1', -5)}
return {cmsgpack.unpack_limit('\1', -1)}

-- struct
return struct.pack('>I4hsc2', 1, -2, 'ab', 'xyz')
return struct.pack('<i3!4bi4x', -2, 1, 5)
return struct.pack('>fdlLTHB', 0.5, -1, -2, 3, 4, 5, 6)
return struct.pack('!8bdhi3h', 1, 2, 3, 4, 5)
return struct.pack('i12', -2)
return struct.pack('b', 300)
return struct.pack('c0', 'abc')
return struct.pack('', 1)
return {struct.unpack('>I4hsc2', '\0\0\0\1\255\254ab\0xy')}
return {struct.unpack('bc0', '\3abc')}
return {struct.unpack('b', 'ab', 2)}
return {struct.unpack('<i3I3', '\255\255\255\255\255\255')}
return struct.size('>!8bd')
return struct.size('!4bi3h')
return struct.size('s')
return struct.size('c0')
return struct.pack('q', 1)
return struct.pack('i33', 1)
return struct.pack('i99999999999', 1)
return struct.pack('!3b', 1)
return struct.pack('c5', 'a')
return struct.pack('b', 'x')
return struct.unpack('I4', 'a')
return struct.unpack('b', 'a', 0)
return struct.unpack('b', 'a', 9)
return struct.unpack('c0', 'a')
return struct.unpack('s', 'a')

-- bit
return {bit.band(7, 3), bit.bor(1, 2, 4), bit.bxor(5, 1), bit.bnot(0), bit.tobit(2^32 + 5), bit.tobit(1.5)}
return {bit.lshift(1, 31), bit.lshift(1, 32), bit.rshift(-8, 1), bit.arshift(-8, 1), bit.rol(0x12345678, 8)}
return {bit.ror(1, 1), bit.bswap(1)}
return {bit.tohex(255), bit.tohex(255, -4), bit.tohex(255, 0), bit.tohex(65535, -2147483648)}
return bit.band('x')
return bit.band()
return bit.band('3', 1)

-- Flags
#!lua
"""

JSON = [
    r'[1, -2.5e1, "x\n\u00e9\ud83d\ude00\/"]', '{"a": {"b": [true, false, null]}}', "", " ", "[1,]", "[,1]",
    "[1 2]", '{"a":1,}', '{"a" 1}', "{1:2}", "{", "[", "]", '"abc', r'"\q"', r'"\u12"', r'"\udc00"', r'"\ud83d"',
    r'"\ud83d\u0041"', "tru", "true", "nul", "0x10", "01", "+1", "-", "1e", "1.5.5", "[1] x", "a", "\x00\x01",
    "[\x00", '"a\tb"', "1e400",
]

# As Lua writes strings.
MESSAGE_PACK = r"""
\193 \217 \217\5abc \221\0\0\0\2\1 \146\1\2 \129\161a\192 \129\192\1 \202\63\0\0\0 \203\63\0\0\0\0\0\0\0
\204\255 \205\1\0 \206\255\0\0\0 \207\0\0\0\0\0\0\0\7 \208\255 \209\255\0 \210\255\0\0\0
\211\255\0\0\0\0\0\0\0 \218\0\1a \219\0\0\0\1a \220\0\1\7 \222\0\1\161k\7 \223\0\0\0\1\161k\7 \224 \127 \196\1a
"""

SCRIPTS = [line for line in LINES.splitlines() if line and not line.startswith("-- ")] + [
    "return cjson.encode({cmsgpack.unpack('%s')})" % text for text in MESSAGE_PACK.split()] + [
    "", "\n\nerror('x')", "\x1bLua", "#!lua\nreturn 1", "#!lua\nerror('x')", "#!lua flags=\nreturn 1",
    "#!lua flags=no-writes\nredis.call('set', 'a', 1)", "#!lua badger=data\nreturn 1", "#!not-lua\nreturn 1",
    "#!lua flags=allow-oom,what?\nreturn 1",
]

LOADED = "b534286061d4b9e4026607613b95c06c06015ae8"  # The SHA1 of: return 'loaded'

COMMANDS = [
    *[["EVAL", script, "0"] for script in SCRIPTS],
    *[["EVAL", "return cjson.encode({cjson.decode(ARGV[1])})", "0", text] for text in JSON],
    ["EVAL", "return {KEYS[1], KEYS[2], ARGV[1], #ARGV}", "2", "a", "b", "c", "d"],
    ["EVAL", "return 1", "x"], ["EVAL", "return 1", "1"], ["EVAL", "return 1", "-12"], ["EVAL", "return 1"],
    ["EVALSHA", "x", "0"], ["EVALSHA", "0" * 40, "0"], ["SCRIPT", "LOAD", "return 'loaded'"],
    ["SCRIPT", "LOAD", "x x"], ["EVALSHA", LOADED, "0"], ["EVALSHA_RO", LOADED.upper(), "0"],
    ["SCRIPT", "EXISTS", LOADED, "x"], ["SCRIPT", "EXISTS"], ["SCRIPT", "NOSUCH"], ["SCRIPT", "KILL"],
    ["SCRIPT", "DEBUG", "NO"], ["SCRIPT", "DEBUG", "x"], ["SCRIPT", "FLUSH", "x"], ["SCRIPT", "FLUSH"],
    ["EVALSHA", LOADED, "0"], ["EVAL_RO", "return redis.call('del', 'a')", "0"],
    ["EVAL_RO", "#!lua\nreturn 1", "0"], ["EVAL_RO", "#!lua flags=no-writes\nreturn 1", "0"],
    ["FUNCTION", "FLUSH"], ["FUNCTION", "FLUSH", "x"], ["FUNCTION", "LIST"], ["FUNCTION", "LIST", "x"],
    ["FUNCTION", "LIST", "LIBRARYNAME"], ["FUNCTION", "STATS"], ["FUNCTION", "KILL"],
    ["MULTI"], ["EVAL", "return redis.call('incr', 'n')", "0"], ["EVAL", "error('x')", "0"],
    ["EVALSHA", "0" * 40, "0"], ["EXEC"], ["DEL", "n"],
]
