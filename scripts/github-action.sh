#!/bin/bash
# The step of action.yml: installs Skiff, puts skiff and kubectl on the job's PATH, and starts a cluster.
set -euo pipefail

fail() {
  echo "::error::$1"
  exit 1
}
[ "$(uname)" = Linux ] || fail "Skiff's action needs a Linux runner, such as ubuntu-24.04."
command -v apt-get >/dev/null || fail "Skiff's action installs packages with apt-get. Use a Debian or Ubuntu runner."
case ${SKIFF_KIND:-false} in
  false) ;;
  true) [ -z "${SKIFF_ARGS:-}" ] || fail "With the input \"kind\", the action starts no cluster: remove the input \"args\"." ;;
  *) fail "The input \"kind\" must be true or false." ;;
esac

kept=KUBECONFIG,HTTP_PROXY,HTTPS_PROXY,NO_PROXY,http_proxy,https_proxy,no_proxy
[ "${SKIFF_KIND:-}" != true ] || [ -z "${SKIFF_FROM:-}" ] || fail "With the input \"kind\" the action starts no cluster: remove \"from\"."

as_root=()
if [ "$(id -u)" != 0 ]; then
  sudo -n true || fail "Skiff's action needs root, or sudo without a password."
  as_root=(sudo -n "--preserve-env=$kept")
fi

if [ -n "${SKIFF_PACKAGE:-}" ]; then
  [ -f "$SKIFF_PACKAGE" ] || fail "The input \"package\" must be the path of a .deb file from \"make dist\"."
  install=("${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --install-recommends)
  # With stale package lists, apt would leave recommended packages out.
  "${as_root[@]}" apt-get update -qq
  "${install[@]}" "$(realpath "$SKIFF_PACKAGE")"
  skiff=/usr/bin/skiff
else
  # sudo's PATH lacks the runner's npm.
  "${as_root[@]}" env "PATH=$PATH" sh "$GITHUB_ACTION_PATH/scripts/install.sh"
  skiff=$GITHUB_ACTION_PATH/skiff
fi

# Later steps need no sudo. kubectl runs as the job's user, so that the files it writes belong to that user.
bin=$RUNNER_TEMP/skiff-bin
mkdir -p "$bin"
cat >"$bin/skiff" <<END
#!/bin/bash
[ "\${1:-}" != kubectl ] && [ "\$EUID" != 0 ] || exec ${skiff@Q} "\$@"
case \${1:-} in
  # Compose files and builds may read any variable. Root must not write to the user's cache or configuration.
  compose | image) unset "\${!XDG_@}"; exec sudo -n --set-home --preserve-env ${skiff@Q} "\$@" ;;
esac
# The job's secrets stay out of the cluster's processes.
own=("\${!SKIFF_@}" "\${!KIND_@}" "\${!DOCKER_HOST@}")
IFS=,
exec sudo -n "--preserve-env=$kept\${own[*]:+,\${own[*]}}" ${skiff@Q} "\$@"
END
[ "${SKIFF_KIND:-}" != true ] || printf '#!/bin/bash\nexec %q kind "$@"\n' "$bin/skiff" >"$bin/kind"
command -v kubectl >/dev/null || printf '#!/bin/bash\nexec %q kubectl "$@"\n' "$skiff" >"$bin/kubectl"
chmod +x "$bin"/*
echo "$bin" >>"$GITHUB_PATH"

[ "${SKIFF_KIND:-}" != true ] || exit 0
read -r -d '' -a args <<<"${SKIFF_ARGS:-}" || true
copied=false
if [ -e "${SKIFF_FROM:-}" ]; then
  args+=("--from=$SKIFF_FROM") copied=true
elif [ -n "${SKIFF_FROM:-}" ]; then
  echo "$SKIFF_FROM does not exist yet, so the cluster starts empty."
fi
"$bin/skiff" up "${args[@]}"
echo "copied=$copied" >>"${GITHUB_OUTPUT:-/dev/null}"
