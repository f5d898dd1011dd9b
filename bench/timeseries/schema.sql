CREATE TABLE readings (ts timestamp NOT NULL, device int, cpu float8, memory float8, requests bigint);
