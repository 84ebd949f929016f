#!/bin/bash
# The step of action.yml: installs Skiff, puts skiff and kubectl on the job's PATH, and starts a cluster.
set -euo pipefail

fail() {
  echo "::error::$1"
  exit 1
}
[ "$(uname)" = Linux ] || fail "Skiff's action needs a Linux runner, such as ubuntu-24.04."
case ${SKIFF_KIND:-false} in
  false) ;;
  true) [ -z "${SKIFF_ARGS:-}" ] || fail "With the input \"kind\", the action starts no cluster: remove the input \"args\"." ;;
  *) fail "The input \"kind\" must be true or false." ;;
esac
[ "${SKIFF_KIND:-}" != true ] || [ -z "${SKIFF_FROM:-}" ] || fail "With the input \"kind\" the action starts no cluster: remove \"from\"."

# Names with an underscore reach the command of later steps, where they must not hide a variable of the job.
_driver=${SKIFF_ACTION_DRIVER:-native}
case $_driver in
  native) ;;
  docker | podman) command -v "$_driver" >/dev/null || fail "The runner has no $_driver: install it, or remove the input \"driver\"." ;;
  *) fail "The input \"driver\" must be native, docker or podman." ;;
esac

# Runs a command as root, with the job's PATH and the variables whose names match the first argument.
# They travel in a private file: sudo-rs keeps only variables that are listed, and sudo logs the values of those.
as_root() {
  local _names=$1 _file _entry
  shift
  [ "$EUID" != 0 ] || exec "$@"
  _file=$(mktemp) || exit
  env -0 | while IFS= read -r -d '' _entry; do
    # Root must not write to the user's cache or configuration.
    [[ $_entry =~ ^(HOME|USER|LOGNAME|XDG_[A-Z_]+|SUDO_[A-Z_]+)= || ! $_entry =~ ^(PATH|$_names)= ]] || printf '%s\0' "$_entry"
  done >"$_file"
  exec sudo -n --set-home bash -c "$(declare -f with_variables); with_variables \"\$@\"" bash "$_file" "$@"
}

with_variables() {
  local _entries _entry _refused=()
  mapfile -d '' _entries <"$1" && rm "$1" && shift || exit
  # Bash refuses some names, such as UID.
  for _entry in "${_entries[@]}"; do export "${_entry?}" 2>/dev/null || _refused+=("$_entry"); done
  exec env "${_refused[@]}" "$@"
}

_settings='KUBECONFIG|(SKIFF|KIND)_[A-Z0-9_]+|DOCKER_HOST|(HTTPS?|NO)_PROXY|(https?|no)_proxy|SSL_CERT_(FILE|DIR)|NODE_EXTRA_CA_CERTS'

# The command "skiff" of later steps.
run_skiff() {
  [ "$_driver" = native ] || SKIFF_DRIVER=$_driver exec "$_skiff" "$@"
  case ${1:-help} in
    kubectl | test | envtest | generate | version | completion | help | -h | --help | -V | --version) exec "$_skiff" "$@" ;;
    plan | dashboard | explain | simulate | scheduler)
      # These need root only for the credentials in a data directory.
      [[ $* != *\ --context* && $* != *\ --kubeconfig* || $* = */admin.kubeconfig* ]] || exec "$_skiff" "$@"
      ;&
    compose | image | package | import | federation | grid | ingress) as_root '[^=]+' "$_skiff" "$@" ;;
    # The job's secrets stay out of the cluster's processes.
    *) as_root "$_settings" "$_skiff" "$@" ;;
  esac
}

if [ "$_driver" = native ] || [ -n "${SKIFF_PACKAGE:-}" ]; then
  command -v apt-get >/dev/null || fail "Skiff's action installs packages with apt-get. Use a runner that has it, or the input \"driver\" without \"package\"."
  [ "$EUID" = 0 ] || sudo -n true || fail "Skiff's action needs root, sudo without a password, or the input \"driver\" without \"package\"."
fi

install_packages() {
  # With stale package lists, apt would leave recommended packages out.
  (as_root "$_settings" apt-get update -qq)
  (as_root "$_settings" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$@")
}

if [ -n "${SKIFF_PACKAGE:-}" ]; then
  [ -f "$SKIFF_PACKAGE" ] || fail "The input \"package\" must be the path of a .deb file from \"make dist\"."
  install_packages --install-recommends "$(realpath "$SKIFF_PACKAGE")"
  _skiff=/usr/bin/skiff
else
  [ "$_driver" != native ] || (as_root "$_settings" sh "$GITHUB_ACTION_PATH/scripts/install.sh" system)
  command -v npm >/dev/null || install_packages --no-install-recommends npm
  sh "$GITHUB_ACTION_PATH/scripts/install.sh"
  _skiff=$GITHUB_ACTION_PATH/skiff
fi

bin=$RUNNER_TEMP/skiff-bin
mkdir -p "$bin"
{
  echo '#!/bin/bash'
  declare -f as_root with_variables run_skiff
  printf '_driver=%q _skiff=%q _settings=%q\nrun_skiff "$@"\n' "$_driver" "$_skiff" "$_settings"
} >"$bin/skiff"
[ "${SKIFF_KIND:-}" != true ] || printf '#!/bin/bash\nexec %q kind "$@"\n' "$bin/skiff" >"$bin/kind"
command -v kubectl >/dev/null || printf '#!/bin/bash\nexec %q kubectl "$@"\n' "$_skiff" >"$bin/kubectl"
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
