"""Libraries of functions and commands about them. Their replies must be those of redis-server."""

# The code of libraries, one a line. All are named `lib`, and replace each other.
LIBRARIES = r"""-- Code that registers nothing
return
x x
return 'a
a = 1
return a
return _G
return math
error('x')
local x = nil x.y = 1
redis.call('ping')
redis.nosuch()
redis.redis.call('ping')
redis.log = 1
redis.log(1)
redis.log('x', 'y')
redis.log(redis.LOG_DEBUG, 'x')
('x'):nosuch()
('%d'):format('x')
return getmetatable(redis)

-- Wrong arguments
redis.register_function()
redis.register_function(1, 2, 3)
redis.register_function('f')
redis.register_function('f', 1)
redis.register_function({}, redis.log)
redis.register_function('', redis.log)
redis.register_function('a b', redis.log)
redis.register_function('a\0', redis.log)
redis.register_function('f', redis.log) redis.register_function('f', redis.log)
redis.register_function{}
redis.register_function{1}
redis.register_function{[{}] = 1}
redis.register_function{x = 1}
redis.register_function{function_name = 'f'}
redis.register_function{function_name = {}}
redis.register_function{callback = redis.log}
redis.register_function{callback = 'f'}
redis.register_function{description = {}}
redis.register_function{flags = 1}
redis.register_function{flags = {'x'}}
redis.register_function{flags = {{}}}

-- Functions that are called
redis.register_function('f', function(...) return {#{...}, ...} end)
redis.register_function('F', function(keys, args) return {keys[1], args[1], #keys, #args} end)
redis.register_function(12, function() end)
redis.register_function{FUNCTION_NAME = 'f', Callback = function() return 1 end, description = 7}
redis.register_function{function_name = 'f', callback = redis.sha1hex}
redis.register_function{function_name = 'f', callback = function() return redis.call('set', 'a', 1) end, flags = {'no-writes'}}
redis.register_function{function_name = 'f', callback = function() return redis.pcall('get', 'a') end, flags = {'No-Writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys'}}
redis.register_function('f', function(keys, args) error(args[1]) end)
redis.register_function('f', function(keys, args) error({err = args[1] or 'none'}) end)
redis.register_function('f', function(keys, args) return redis.call(unpack(args)) end)
redis.register_function('f', function(keys, args) return redis.pcall(unpack(args)) end)
redis.register_function('f', function() return KEYS end)
redis.register_function('f', function() x = 1 end)
redis.register_function('f', function() redis.register_function('g', redis.log) end)
local lib = redis redis.register_function('f', function() lib.register_function('g', lib.log) end)
local lib = redis redis.register_function('f', function() lib.x = 1 end)
local n = 0 redis.register_function('f', function() n = n + 1 return n end)
redis.register_function('f', function() redis.setresp(3) return redis.call('hgetall', 'none') end)
redis.register_function('f', function() return {redis.REDIS_VERSION:sub(1, 2), bit.rshift(redis.REDIS_VERSION_NUM, 16)} end)
redis.register_function('f', function() getmetatable(_G).__index = {} end)
redis.register_function('f', function() local n = {} for k in pairs(_G) do if k ~= 'os' and k ~= 'server' then n[#n + 1] = k end end table.sort(n) return n end)
redis.register_function('f', function() local n = {} for k in pairs(redis) do n[#n + 1] = k end table.sort(n) return n end)
local lib = redis redis.register_function('f', function() local n = {} for k in pairs(lib) do n[#n + 1] = k end table.sort(n) return n end)
"""

HEADERS = [
    "", "x\n", "#!lua", "#!lua name=a", "#!lua\n", "#!\n", "#! name=a\n", "#!lua name=\n", "#!lua name=a-b\n",
    "#!lua name=a name=b\n", "#!lua name=a x=b\n", "#!js name=a\n", "#!lua name='a\n", '#!lua name="a"b\n',
    "#!lua\0 name=a\n", "#!LUA \t NAME=lib\t\n", "#!lua name='lib'\n", '#!lua name="\\x6cib"\n', " #!lua name=lib\n",
]

FUNCTION = "redis.register_function('f', function() return 1 end)"
OTHER = "#!lua name=other\nredis.register_function('F', function() return 2 end)"


def calls(source):
    """Loads a library and calls its function."""
    yield ["FUNCTION", "LOAD", "REPLACE", source]
    yield ["FUNCTION", "LIST", "WITHCODE"]
    for name in ("FCALL", "fcall_ro"):
        for words in (["f", "0"], ["F", "1", "k", "get", "k"], ["f", "0", "incr", "n"], ["f", "0", "A b"],
                      ["f", "0", "multi"], ["f", "0", "fcall", "f", "0"], ["f", "0", "nosuch"]):
            yield [name, *words]


COMMANDS = [
    ["FUNCTION", "FLUSH"],
    *[words for line in LIBRARIES.splitlines() if line and not line.startswith("-- ")
      for words in calls("#!lua name=lib\n" + line)],
    *[["FUNCTION", "LOAD", "REPLACE", header + FUNCTION] for header in HEADERS],
    ["FUNCTION", "LOAD", "#!lua name=lib\n" + FUNCTION], ["FUNCTION", "LOAD", OTHER],
    ["FUNCTION", "LOAD", "REPLACE", "replace", OTHER], ["FUNCTION", "LOAD"], ["FUNCTION", "LOAD", "REPLACE"],
    ["FUNCTION", "LOAD", "x", "y"], ["FUNCTION", "LOAD", "x\r\ny", "y"], ["FUNCTION", "STATS"],
    ["FCALL", "f"], ["FCALL", "f", "x"], ["FCALL", "f", "1"], ["FCALL", "f", "-1"], ["FCALL", "none", "x"],
    ["FCALL_RO", "f", "x"], ["FCALL_RO", "none", "0"], ["FUNCTION", "LIST", "LIBRARYNAME", "L?b"],
    ["FUNCTION", "LIST", "LIBRARYNAME", "x"], ["FUNCTION", "LIST", "x"], ["FUNCTION", "LIST", "LIBRARYNAME"],
    ["FUNCTION", "LIST", "WITHCODE", "withcode"], ["FUNCTION", "LIST", "LIBRARYNAME", "a", "LIBRARYNAME", "b"],
    ["FUNCTION", "DELETE", "LIB"], ["FUNCTION", "DELETE"], ["FUNCTION", "DUMP", "x"], ["FUNCTION", "NOSUCH"],
    ["FUNCTION", "RESTORE", "x"], ["FUNCTION", "RESTORE", "x", "y"], ["FUNCTION", "RESTORE", "x", "FLUSH", "y"],
    ["FUNCTION", "FLUSH", "x"], ["FUNCTION", "FLUSH", "SYNC", "x"], ["FUNCTION", "KILL"],
    ["COMMAND", "GETKEYS", "FCALL", "f", "1", "k", "x"],
    ["MULTI"], ["FUNCTION", "DELETE", "lib"], ["FCALL", "f", "0"], ["FUNCTION", "LOAD", OTHER], ["FCALL", "f", "0"],
    ["FUNCTION", "FLUSH", "ASYNC"], ["FUNCTION", "LIST"], ["EXEC"],
    ["FUNCTION", "LOAD", OTHER], ["FLUSHALL"], ["DBSIZE"], ["KEYS", "*"], ["FUNCTION", "DELETE", "other"],
    ["FCALL", "f", "0"], ["DEL", "a", "n"],
    ["EVAL_RO", "return redis.call('publish', 'c', 'x')", "0"], ["EVAL_RO", "return redis.call('pfcount', 'k')", "0"],
    ["EVAL", "return redis.call('publish', 'c', 'x')", "0"],
]

# Libraries for dumps: short, long, and with bytes that can't be packed.
DUMPED = [
    ["#!lua name=a\n" + FUNCTION],
    ["#!lua name=a\n" + FUNCTION + " -- " + "x" * 20000, OTHER.replace("'F'", "'g'")],
    ["#!lua name=a\n" + FUNCTION + " -- " + "".join(map(chr, range(32, 127)))],
]


def random_command(random, dumps):
    """Changes or uses libraries whose names often collide. `dumps` are of earlier libraries."""
    # Redis crashes if the names of two functions of a library differ only in case.
    names = random.sample("fghi", random.choice([0, 1, 1, 1, 2]))
    case = random.choice([str.lower, str.lower, str.upper])
    source = "#!lua name=%s\n" % random.choice("aAbc") + " ".join(
        "redis.register_function('%s', function() return %d end)" % (case(name), random.randrange(1000))
        for name in names)
    return random.choice([
        lambda: ["FUNCTION", "LOAD", source],
        lambda: ["FUNCTION", "LOAD", "REPLACE", source],
        lambda: ["FUNCTION", "DELETE", random.choice("aAbc")],
        lambda: ["FUNCTION", "RESTORE", random.choice(dumps)]
        + random.choice([[], ["APPEND"], ["REPLACE"], ["REPLACE"], ["FLUSH"]]),
        lambda: ["FUNCTION", "STATS"],
        lambda: random.choice([["MULTI"], ["EXEC"], ["DISCARD"]]),
        *[lambda: ["FCALL", random.choice("fghiFG"), "0"]] * 4,
    ])()
