--- window
-- A rate limiter with a sliding window.
local now = tonumber(ARGV[1])
redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now - 100)
local used = redis.call('ZCARD', KEYS[1])
if used < 100 then redis.call('ZADD', KEYS[1], now, now .. '-' .. used) end
redis.call('PEXPIRE', KEYS[1], 60000)
return used
--- bucket
-- A rate limiter with a token bucket.
local time = redis.call('TIME')
local now = time[1] * 1000 + time[2] / 1000
local state = redis.call('HMGET', KEYS[1], 'tokens', 'at')
local tokens = math.min(100, (tonumber(state[1]) or 100) + (now - (tonumber(state[2]) or now)) * 0.01)
local allowed = tokens >= 1
if allowed then tokens = tokens - 1 end
redis.call('HSET', KEYS[1], 'tokens', tokens, 'at', now)
redis.call('EXPIRE', KEYS[1], 60)
return {allowed and 1 or 0, tostring(tokens)}
--- counter
-- A rate limiter with a fixed window.
redis.call('SET', KEYS[1], 0, 'EX', ARGV[2], 'NX')
local used = redis.call('INCRBY', KEYS[1], ARGV[1])
return {math.max(tonumber(ARGV[3]) - used, 0), redis.call('PTTL', KEYS[1])}
--- lock
-- A reentrant lock.
if redis.call('EXISTS', KEYS[1]) == 1 and redis.call('HEXISTS', KEYS[1], ARGV[2]) == 0 then
	return redis.call('PTTL', KEYS[1])
end
redis.call('HINCRBY', KEYS[1], ARGV[2], 1)
redis.call('PEXPIRE', KEYS[1], ARGV[1])
--- unlock
if redis.call('HEXISTS', KEYS[1], ARGV[2]) == 0 then return nil end
if redis.call('HINCRBY', KEYS[1], ARGV[2], -1) > 0 then return redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
redis.call('DEL', KEYS[1])
return redis.call('PUBLISH', 'released:' .. KEYS[1], 0)
--- schedule
-- Takes a job that is due, as the scheduler of Sidekiq does.
local due = redis.call('ZRANGE', KEYS[1], '-inf', ARGV[1], 'BYSCORE', 'LIMIT', 0, 1)[1]
if due and redis.call('ZREM', KEYS[1], due) == 1 then return due end
--- options
return cmsgpack.pack({name = 'mail', attempts = 3, delay = 0, backoff = {type = 'exponential', delay = 1000}})
--- add
-- Adds a job to a queue in the style of BullMQ: packed options, local functions and an event stream.
local call, options = redis.call, cmsgpack.unpack(ARGV[1])
local function paused() return call('HEXISTS', KEYS[3], 'paused') == 1 end
local function emit(...) call('XADD', KEYS[4], 'MAXLEN', '~', call('HGET', KEYS[3], 'events') or 1000, '*', ...) end
local id = call('INCR', KEYS[1])
call('HSET', 'job:' .. id, 'name', options['name'], 'data', ARGV[2], 'options', cjson.encode(options), 'delay', options['delay'])
emit('event', 'added', 'job', id)
if not paused() then call('LPUSH', KEYS[2], id) end
emit('event', 'waiting', 'job', id)
return id .. ''
--- take
-- Takes that job and completes it.
local call = redis.call
local id = call('RPOPLPUSH', KEYS[1], KEYS[2])
local key = 'job:' .. id
call('SET', key .. ':lock', ARGV[1], 'PX', 30000)
call('HSET', key, 'started', ARGV[2])
call('HINCRBY', key, 'attempts', 1)
local job = call('HGETALL', key)
call('LREM', KEYS[2], -1, id)
call('DEL', key, key .. ':lock')
call('XADD', KEYS[4], '*', 'event', 'completed', 'job', id)
return {job, id}
--- order
local items = {}
for i = 1, 20 do items[i] = {id = i, price = 12.5, title = 'an item of the order'} end
return cjson.encode({name = 'mail', items = items})
--- json
local order = cjson.decode(ARGV[1])
order.tries = 1
return redis.call('SET', KEYS[1], cjson.encode(cmsgpack.unpack(cmsgpack.pack(order))))
--- get
return redis.call('GET', KEYS[1])
--- library
#!lua name=library
redis.register_function{function_name = 'get', flags = {'no-writes'}, callback = function(keys) return redis.call('GET', keys[1]) end}
--- numbered
#!lua name=l$e
redis.register_function('f$e', function() return $e end)
--- many
#!lua name=many
for i = 1, 1000 do redis.register_function('many' .. i, function() return i end) end
--- expireFields
-- The time stands still during a script, so none of the fields expires before its end.
for i = 1, ARGV[1] do redis.call('HPEXPIRE', KEYS[1], 1, 'FIELDS', 1, 'e:' .. i) end
--- arithmetic
local x = 0
for i = 1, 10 * ARGV[1] do x = (x + i * 3) % 1000 end
return x
--- calls
local function larger(a, b) if a > b then return a end return b end
local numbers, most = {}, 0
for i = 1, ARGV[1] do table.insert(numbers, math.floor(i / 3)) end
for _, n in ipairs(numbers) do if type(n) == 'number' then most = larger(most, n) end end
for _, n in pairs(numbers) do most = larger(most, n) end
return most
--- format
local lines = {}
for i = 1, ARGV[1] / 2 do lines[#lines + 1] = string.format('%d:%s', i * 7919 % 1000, string.gsub('a-b-c', '-', '_')) end
table.sort(lines)
return #table.concat(lines)
--- patterns
local found = 0
for i = 1, ARGV[1] / 5 do
	local key = 'queue:mail:' .. i
	if key:find('mail', 1, true) and key:sub(1, 5) == 'queue' then found = found + #key:match(':(%d+)'):upper() end
	for part in key:gmatch('[^:]+') do found = found + 1 end
end
return found
--- comparator
local jobs = {}
for i = 1, ARGV[1] / 10 do jobs[i] = {priority = i * 7919 % 1000} end
table.sort(jobs, function(a, b) return a.priority < b.priority end)
return #jobs
--- copy
local elements = redis.call('LRANGE', KEYS[1], 0, -1)
for i = 1, #elements, 5000 do redis.call('RPUSH', KEYS[2], unpack(elements, i, math.min(i + 4999, #elements))) end
