# What ./dev demo, test and install --prefix take from conda-forge where they cannot use apt. packages.txt is the list for apt.
# After a change, run ./dev check rootless, and update the sizes in scripts/conda.sh.
channels:
  - conda-forge
  - nodefaults
dependencies:
  # The compiler and the build tools
  - clang=19.1.7
  - clangxx=19.1.7
  - cmake=4.4.4
  - libgcc-devel_linux-64=14.4.0  # clang looks for the C++ headers beside the newest one
  - libstdcxx-devel_linux-64=14.4.0
  - lld=19.1.7
  - llvm-tools=19.1.7
  - ninja=1.13.2
  - pip=26.2.1
  - pkg-config=0.29.2
  - python=3.13.16
  - sysroot_linux-64=2.28  # the oldest glibc on which the programs run
  # Libraries
  - benchmark=1.9.5
  - cli11=2.7.2
  - fmt=12.1.0
  - gmock=1.17.0
  - gtest=1.17.0
  - libboost-devel=1.91.0
  - libcurl=8.23.0
  - libgrpc=1.83.1
  - libhiredis=1.3.0
  - libpqxx=7.10.5
  - libprotobuf=7.35.1
  - openssl=3.6.5
  - prometheus-cpp=1.3.0
  - spdlog=1.17.0
  - sqlite=3.53.4
  - tomlplusplus=3.3.0
  - zlib=1.3.2
  # What the demo and the core tests start
  - curl=8.23.0
  - patch=2.8
  - postgresql=18.6
  - procps-ng=4.0.6
  - redis-server=8.8.0
