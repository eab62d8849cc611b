# An image with Snakepit, your tools and their packages. FOLDER has a snakepit.yaml. In the repository's root:
#
#   docker build -f packaging/Dockerfile --build-context app=FOLDER -t NAME:TAG .

# Any image whose python3 is 3.11 or newer, and lets pip install into it.
ARG BASE=python:3.13-slim

FROM golang:1.26 AS program
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -o bin/snakepit ./cmd/snakepit

# --build-context replaces this stage.
FROM scratch AS app
COPY packaging/app /

FROM ${BASE}
COPY --from=program /src/bin/snakepit /usr/local/bin/snakepit
COPY packaging/entrypoint /usr/local/bin/entrypoint
RUN chmod 755 /usr/local/bin/entrypoint
# Pools that name no packages run in this Python. IPython is for builtin:interpreter.
RUN PIP_NO_CACHE_DIR=1 snakepit install-sdk python3 && python3 -m pip install --no-cache-dir ipython
RUN echo snakepit:x:10001:10001::/var/lib/snakepit:/bin/sh >>/etc/passwd \
 && echo snakepit:x:10001: >>/etc/group \
 && install -d -o 10001 -g 10001 /var/lib/snakepit

WORKDIR /app
COPY --from=app / .
ENV SNAKEPIT_ENVIRONMENT_DIR=/opt/snakepit/environments
# A .venv in the folder belongs to another machine.
RUN rm -rf .venv && PIP_NO_CACHE_DIR=1 snakepit setup snakepit.yaml && chmod -R a+rX .

# Mount a volume at HOME. The data directory is below it, because a volume's top folder may belong to root.
ENV HOME=/var/lib/snakepit SNAKEPIT_DATA_DIR=/var/lib/snakepit/data
USER 10001:10001
ENTRYPOINT ["entrypoint"]
CMD ["serve", "snakepit.yaml"]
