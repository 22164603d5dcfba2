FROM debian:bookworm-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends python3 python3-psycopg2 python3-redis \
 && apt-get clean && rm -rf /var/lib/apt/lists/*
COPY shop.py /
ENTRYPOINT ["python3", "-u", "/shop.py"]
