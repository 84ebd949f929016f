/** Requests that are being mirrored at once, per thread. Each holds at most one buffer. */
const MAX_MIRRORS = 256;

/** What HAProxy's configuration language lacks. The text is fixed, and loaded only when a route needs it. */
export const luaHelpers = (jail: string): string => String.raw`
local mirrors = 0
local hop_by_hop = { connection = true, upgrade = true, expect = true, ["content-length"] = true }

core.register_action("mirror", { "http-req" }, function(txn, target)
  local body = txn.sf:req_body()
  if mirrors >= ${MAX_MIRRORS} or txn.f:req_fhdr("transfer-encoding") or #body ~= txn.f:req_body_size() then return end
  local lines = { txn.sf:method() .. " " .. txn.sf:pathq() .. " HTTP/1.1" }
  for line, name in txn.sf:req_hdrs():gmatch("(([^:\r\n]+):[^\r\n]*)") do
    if not hop_by_hop[name] then lines[#lines + 1] = line end
  end
  lines[#lines + 1] = "x-skiff-target: " .. target .. "\r\ncontent-length: " .. #body .. "\r\n\r\n" .. body
  mirrors = mirrors + 1
  core.register_task(function()
    local socket = core.tcp()
    socket:settimeout(5)
    if socket:connect("unix@${jail}/mirror.sock") and socket:send(table.concat(lines, "\r\n")) then socket:receive(1) end
    socket:close()
    mirrors = mirrors - 1
  end)
end, 1)

-- Counts the bytes of a request body that does not declare its length. HAProxy 2.4 has no Lua filters.
local BodyLimit = { id = "body limit", flags = filter and filter.FLT_CFG_FL_HTX }
BodyLimit.__index = BodyLimit

function BodyLimit.new()
  return setmetatable({}, BodyLimit)
end

function BodyLimit:http_headers(txn, message)
  if message:is_resp() or txn.f:req_fhdr("content-length") then return end
  -- An upgrade has no body, and HAProxy does not apply the tunnel timeout while a filter reads the data.
  if txn.f:req_fhdr("upgrade") and not txn.f:req_fhdr("transfer-encoding") then return end
  self.left = txn:get_var("txn.body_limit")
  filter.register_data_filter(self, message.channel)
end

function BodyLimit:http_payload(txn, message)
  self.left = self.left - #(message:body() or "")
  if self.left >= 0 then return end
  txn:set_var("txn.too_large", true)
  -- The only way for a filter to end the request; HAProxy answers 400.
  error("request body too large")
end

if filter then core.register_filter("body_limit", BodyLimit, function(class) return class end) end

-- Apache's variant of MD5-crypt, the default of htpasswd. It takes 1,000 digests, so recent results are kept.
local hashes, hash_count = {}, 0
local alphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

local function apr1(md5, password, salt)
  local text = password .. "$apr1$" .. salt .. md5(password .. salt .. password):rep(#password // 16 + 1):sub(1, #password)
  local bits = #password
  while bits > 0 do
    text = text .. (bits & 1 == 1 and "\0" or password:sub(1, 1))
    bits = bits >> 1
  end
  local sum = md5(text)
  for round = 0, 999 do
    local middle = (round % 3 > 0 and salt or "") .. (round % 7 > 0 and password or "")
    sum = md5(round % 2 == 1 and password .. middle .. sum or sum .. middle .. password)
  end
  local encoded = ""
  for _, group in ipairs({ { 1, 7, 13 }, { 2, 8, 14 }, { 3, 9, 15 }, { 4, 10, 16 }, { 5, 11, 6 }, { 12 } }) do
    local value = 0
    for _, index in ipairs(group) do value = value << 8 | sum:byte(index) end
    for _ = 0, #group do
      encoded = encoded .. alphabet:sub(value % 64 + 1, value % 64 + 1)
      value = value >> 6
    end
  end
  return encoded
end

core.register_fetches("apr1", function(txn, salt)
  local password = txn.sf:http_auth_pass()
  if #password > 256 then return "" end
  local key = salt .. "$" .. password
  if not hashes[key] then
    if hash_count >= 1000 then hashes, hash_count = {}, 0 end
    hashes[key] = apr1(function(text) return txn.c:digest(text, "md5") end, password, salt)
    hash_count = hash_count + 1
  end
  return hashes[key]
end)
`;
