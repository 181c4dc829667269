-- The ids of Celery's tasks in the queue KEYS[1], and in the hash KEYS[2] of those that workers have
-- taken. One script reads both, because tasks move in either direction.
local ids = {}
for _, message in ipairs(redis.call("LRANGE", KEYS[1], 0, -1)) do
    table.insert(ids, cjson.decode(message).headers.id)
end
for _, entry in ipairs(redis.call("HVALS", KEYS[2])) do
    table.insert(ids, cjson.decode(entry)[1].headers.id)
end
return ids
