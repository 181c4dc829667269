name: shop

x-app: &app
  build: .
  image: shop-app
  environment:
    DATABASE_URL: postgresql://shop:${DB_PASSWORD:-example}@db/shop
    REDIS_URL: redis://locks

services:
  web:
    <<: *app
    ports: ["8080"]
    deploy: { replicas: 2 }
    restart: unless-stopped
    depends_on:
      migrate: { condition: service_completed_successfully }
      locks: { condition: service_healthy }

  migrate:
    <<: *app
    command: python3 app.py migrate
    depends_on:
      db: { condition: service_healthy }

  db:
    image: postgres:17
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: ${DB_PASSWORD:-example}
    volumes: ["db-data:/var/lib/postgresql/data"]
    healthcheck: { test: pg_isready -h 127.0.0.1 -U shop, interval: 2s, retries: 30 }

  locks:
    image: redis:7
    volumes: ["locks-data:/data"]
    healthcheck: { test: [CMD, redis-cli, ping], interval: 2s }

volumes:
  db-data:
  locks-data:
