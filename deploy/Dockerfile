# Builds the image from source. Run it in the root of a checkout:
#
#   docker build -f deploy/Dockerfile --build-arg VERSION=$(scripts/dist/version.sh) -t dunlin:local .
#
# "make dist" builds the same image without a container engine, with the same scripts.
# Docker Engine 20.10 has built this file once, for release 0.8, on a stand-in for the base image.
# The real base image, BuildKit and the line VOLUME are untried: see docs/tested.md.
FROM golang:1-bookworm AS build
WORKDIR /src
COPY .go-version go.mod go.sum ./
# Go fetches the toolchain of releases. The base image's variable would override that setting.
ENV GOTOOLCHAIN=
RUN go env -w GOTOOLCHAIN="go$(cat .go-version)" && go mod download
COPY . .
ARG VERSION=dev
RUN scripts/dist/binary.sh "$(go env GOOS)/$(go env GOARCH)" "$VERSION" /out
RUN scripts/dist/rootfs.sh /out /rootfs && chown 65532:65532 /rootfs/data

FROM scratch
COPY --from=build /rootfs /
USER 65532:65532
VOLUME /data
WORKDIR /data
ENV PATH=/usr/bin DUNLIN_DATA_DIR=/data/dunlin
EXPOSE 7480/tcp 7481/tcp 7482/tcp 7482/udp 7483/tcp 9042/tcp
ENTRYPOINT ["/usr/bin/dunlin"]
CMD ["--help"]
