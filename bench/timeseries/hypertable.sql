CREATE EXTENSION timescaledb;
SELECT create_hypertable('readings', by_range('ts', interval '1 day'));
