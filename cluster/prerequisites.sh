# Sourced by the scripts that build Quartet. It installs the system libraries that they need, and the tools that they name.

# What Tests/Machines/net and cluster/package need.
machine_tools=(ip:iproute2 nft:nftables vde_switch:vde-switch wirefilter:vde-wirefilter dpkg-shlibdeps:dpkg-dev)

install_prerequisites() {
  if ! command -v swift >/dev/null 2>&1; then
    echo "Swift 6.2 or newer is needed and 'swift' is not on the PATH: see https://www.swift.org/install/linux" >&2
    return 69
  fi
  local missing=()
  [ -e /usr/include/sqlite3.h ] || missing+=(libsqlite3-dev)
  [ -e /usr/include/openssl/sha.h ] || missing+=(libssl-dev)
  [ -e /usr/include/zlib.h ] || missing+=(zlib1g-dev)
  local tool
  # A tool whose package has another name is given as TOOL:PACKAGE.
  for tool in "$@"; do
    PATH=$PATH:/usr/sbin:/sbin command -v "${tool%:*}" >/dev/null 2>&1 || missing+=("${tool#*:}")
  done
  [ ${#missing[@]} -eq 0 ] && return 0
  local root=()
  [ "$(id -u)" = 0 ] || root=(sudo)
  if ! command -v apt-get >/dev/null 2>&1 || { [ "$(id -u)" != 0 ] && ! command -v sudo >/dev/null 2>&1; }; then
    echo "These are missing and must be installed by an administrator: ${missing[*]}" >&2
    return 69
  fi
  echo "Installing ${missing[*]} …"
  "${root[@]}" apt-get update -qq
  "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "${missing[@]}"
}

# Builds the program for use on this machine, and sets 'quartet' to its path. Call it in the project's root.
build_quickly() {
  install_prerequisites
  local build=(swift build -c release --static-swift-stdlib --product quartet)
  build+=(--explicit-target-dependency-import-check error)
  echo "building; the first time takes a few minutes" >&2
  QUARTET_BUILD=quick "${build[@]}" >&2
  quartet=$(QUARTET_BUILD=quick "${build[@]}" --show-bin-path)/quartet
}
