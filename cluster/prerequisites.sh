# Sourced by the scripts that build Quartet. It installs the system libraries that they need, and the tools that they name.

# The tools that the Swift tests need.
test_tools=(sqlite3 openssl curl patch jq python3 xz:xz-utils)

# The tools that Tests/EndToEnd/Machines, cluster/package and cluster/deploy need.
machine_tools=(
  ip:iproute2 nft:nftables vde_switch:vde-switch wirefilter:vde-wirefilter dpkg-shlibdeps:dpkg-dev curl jq openssl
)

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
  # Recommended packages are left out, because Chromium's alone are a hundred, and include daemons.
  "${root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"
}

# Installs packages from PyPI into the virtual environment in a directory. The other arguments are those of pip.
install_python_packages() {
  local environment=$1
  install_prerequisites python3
  python3 -c 'import ensurepip' 2>/dev/null || install_prerequisites python3-venv
  [ -x "$environment/bin/pip" ] || python3 -m venv "$environment"
  "$environment/bin/pip" install --quiet --disable-pip-version-check "${@:2}"
}

# Runs 'swift build' with SwiftPM's native build system. The scripts rely on its directories and on its single test
# program, and from Swift 6.4 the default is another system.
swift_build() { swift build --build-system native "$@"; }

# All scripts must pass these same options to share one build. Debug information and the separate emit-module pass are
# off, because each would add a tenth to the build time.
build_options=(-c release -Xswiftc -enable-testing -debug-info-format none -Xswiftc -no-emit-module-separately-wmo)

# Makes the quick build of the program, and sets 'quartet' to its path. Call it in the project's root.
build_quickly() {
  install_prerequisites
  echo "building; the first time takes a few minutes" >&2
  QUARTET_BUILD=quick swift_build --product quartet "${build_options[@]}" >&2
  quartet=$PWD/.build/release/quartet
}

# Builds quartet and the other named products as the package ships them, and sets 'quartet' to its path. Call it in the
# project's root. It has a directory of its own, so that it does not replace the quick build of cluster/up.
build_package() {
  local product options=(-c release --static-swift-stdlib --scratch-path .build/package)
  install_prerequisites >&2
  for product in quartet "$@"; do QUARTET_BUILD=full swift_build "${options[@]}" --product "$product" >&2; done
  quartet=$PWD/.build/package/release/quartet
}

# Sets 'prometheus_tools' to a directory with prometheus and promtool. Call it in the project's root. The packages are
# unpacked and not installed, because installing them would start a server.
unpack_prometheus() {
  local folder=$PWD/.build/promtool packages=(prometheus)
  prometheus_tools=$folder/usr/bin
  [ -x "$prometheus_tools/prometheus" ] && [ -x "$prometheus_tools/promtool" ] && return 0
  command -v apt-get >/dev/null || { echo "Put prometheus and promtool into $prometheus_tools" >&2; return 69; }
  [ "$(id -u)" != 0 ] || apt-get update -qq
  # Newer releases of Debian give the tool a package of its own.
  [ -z "$(apt-cache search --names-only '^promtool$')" ] || packages+=(promtool)
  mkdir -p "$folder"
  (cd "$folder" && apt-get download -qq "${packages[@]}")
  local file
  for file in "$folder"/*.deb; do
    dpkg-deb -x "$file" "$folder"
    rm "$file"
  done
}
