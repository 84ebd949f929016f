#!/.probe/busybox sh
# shellcheck shell=dash
# Answers a probe or a hook, and logs its request. A path such as /503 asks for that status.
request='' status=200
while read -r line && [ ${#line} -gt 1 ]; do request="$request<>${line%?}"; done
[ -n "$request" ] || exit 0
echo "request $request" >&2
case $request in '<>GET /'[2-5][0-9][0-9]' '*) status=${request#*/} status=${status%% *} ;; esac
printf 'HTTP/1.1 %s Status\r\nLocation: /moved\r\nContent-Length: 4\r\nConnection: close\r\n\r\nbody' "$status"
