# An image with the programs of a cluster: nokv, nokv-redis and nokv-config. To build it, run in the
# top folder:
#
#   docker build --file deploy/Dockerfile --tag nokv .
#
# docker-compose.yml in this folder builds and runs the image. The programs store their data in
# /var/lib/nokv, so mount a named volume there. The image doesn't declare the volume itself, because
# Docker would then create an unnamed one for each container and never delete it.

FROM debian:12-slim AS build
WORKDIR /nokv
COPY deploy/install_deps.sh deploy/
RUN deploy/install_deps.sh cluster
# Builds the engine in its own layer, which also contains the compiler's cache. So a change in
# another folder doesn't compile the engine again. Only the files that .dockerignore lists can be
# copied.
COPY CMakeLists.txt CMakePresets.json ./
COPY cmake cmake
COPY engine engine
RUN cmake --preset library && cmake --build --preset library
COPY proto proto
COPY lib lib
COPY raftstore raftstore
COPY pd pd
COPY percolator percolator
COPY gateway gateway
COPY ops ops
COPY cmd cmd
RUN cmake --preset cluster -DNOKV_INSTALL=OFF \
    && cmake --build --preset cluster --target nokv nokv-config nokv-redis \
    && cp build/cluster/bin/nokv* /usr/local/bin \
    && strip /usr/local/bin/nokv*
# Lists the packages that contain the programs' shared libraries. dpkg doesn't find some libraries
# by their path. Every Debian system has these libraries, so the errors are ignored.
RUN ldd /usr/local/bin/nokv* | awk '$2 == "=>" { print $3 }' | xargs readlink --canonicalize \
    | xargs dpkg --search 2>/dev/null | cut --delimiter=: --fields=1 | sort --unique >/packages

FROM debian:12-slim
COPY --from=build /packages /tmp/packages
# The user comes first, because a package that adds a system user would take the number 999.
RUN groupadd --system --gid 999 nokv \
    && useradd --system --uid 999 --gid 999 --home-dir /var/lib/nokv --create-home nokv \
    && apt-get -q update \
    && xargs apt-get -q -y --no-install-recommends install ca-certificates curl </tmp/packages \
    && rm -r /var/lib/apt/lists/* /tmp/packages
COPY --from=build /usr/local/bin/nokv* /usr/local/bin/
COPY --from=build /usr/share/doc/liblua5.1-0-dev/copyright /usr/share/doc/nokv/copyright.lua
COPY --from=build /usr/share/doc/libjs-chart.js/copyright /usr/share/doc/nokv/copyright.chart.js
RUN nokv --version && nokv-config --version && nokv-redis --version
# Kubernetes needs a number to see that this is not root. Existing volumes belong to this number, so
# it must never change.
USER 999:999
WORKDIR /var/lib/nokv
CMD ["nokv", "--help"]
