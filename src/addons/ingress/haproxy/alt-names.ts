// HAProxy verifies one DNS name of a server's certificate. A Lua filter on a TCP stream checks the others.
import type { BackendTls } from '../model/model.ts';
import { word } from './escape.ts';

/** HAProxy 2.4 has no Lua filters, and refuses this line. */
export const ALT_NAMES_FILTER = 'filter lua.alt_names';

export function altNamesLines(tls: BackendTls | undefined): string[] {
  if (!tls?.altNames) return [];
  return [`${ALT_NAMES_FILTER} ${tls.altNames.map(({ type, value }) => word(`${type}:${value}`)).join(' ')}`];
}

/** No byte passes in either direction until the handshake has shown one of the names. */
export const ALT_NAMES_LUA = String.raw`
-- Iterates over the tags and contents of a sequence of DER values.
local function der_values(text)
  local at = 1
  return function()
    if at >= #text then return nil end
    local tag, length = text:byte(at, at + 1)
    at = at + 2
    if length > 127 then length, at = string.unpack(">I" .. (length - 128), text, at) end
    at = at + length
    return tag, text:sub(at - length, at - 1)
  end
end

local function der_find(text, wanted)
  for tag, contents in der_values(text) do
    if tag == wanted then return contents end
  end
  return ""
end

local function alt_names_of(certificate)
  local signed = der_find(der_find(certificate, 0x30), 0x30)
  for _, extension in der_values(der_find(der_find(signed, 0xa3), 0x30)) do
    if der_find(extension, 0x06) == "\x55\x1d\x11" then return der_find(der_find(extension, 0x04), 0x30) end
  end
  return ""
end

local function has_alt_name(certificate, wanted)
  local function wildcard(name) return (name:gsub("^[^.]+", "*")) end
  for tag, value in der_values(alt_names_of(certificate)) do
    for _, entry in ipairs(wanted) do
      local kind, name = entry:match("^(%u+):(.*)")
      if kind == "URI" and tag == 0x86 and value == name then return true end
      if kind == "DNS" and tag == 0x82 then
        local own = value:lower()
        if own == name or own == wildcard(name) or wildcard(own) == name then return true end
      end
    end
  end
  return false
end

local AltNames = { id = "alt names", flags = 0 }
AltNames.__index = AltNames

function AltNames:new()
  return setmetatable({ wanted = self.wanted }, AltNames)
end

function AltNames:start_analyze(_, channel)
  filter.register_data_filter(self, channel)
end

function AltNames:tcp_payload(txn)
  if self.verified then return end
  local certificate = txn.f:ssl_s_der()
  if not certificate then return 0 end
  if not has_alt_name(certificate, self.wanted) then error("the server's certificate has none of the subjectAltNames") end
  self.verified = true
end

if filter then
  -- Each line of the configuration gets its own copy of the class.
  core.register_filter("alt_names", AltNames, function(class, wanted)
    class.wanted = wanted
    return class
  end)
end
`;
