-- Each type has a column for each encoding: _f (flat) has many values and some nulls, _d (dictionary) has 100 values, and _r has long runs.
-- _o is another flat column, for second operands. _s has small values, for functions with a narrow domain.
CREATE TABLE t (
  id int, few int, many int,
  bool_f bool, bool_o bool,
  int2_f int2, int2_o int2, int2_d int2, int2_r int2, int2_s int2,
  int4_f int4, int4_o int4, int4_d int4, int4_r int4, int4_s int4,
  int8_f int8, int8_o int8, int8_d int8, int8_r int8, int8_s int8,
  float4_f float4, float4_o float4, float4_s float4,
  float8_f float8, float8_o float8, float8_d float8, float8_r float8, float8_s float8,
  numeric_f numeric(12, 2), numeric_o numeric(12, 2), numeric_d numeric(12, 2), numeric_r numeric(12, 2), numeric_s numeric(12, 2),
  wide numeric(38, 4),
  text_f text, text_o text, text_d text, text_r text, text_s text,
  date_f date, date_o date, date_d date, date_r date,
  time_f time, time_o time,
  timestamp_f timestamp, timestamp_o timestamp, timestamp_d timestamp, timestamp_r timestamp,
  timestamptz_f timestamptz, timestamptz_o timestamptz, timestamptz_d timestamptz, timestamptz_r timestamptz,
  interval_f interval, interval_o interval,
  uuid_f uuid, uuid_o uuid,
  jsonb_f jsonb, jsonb_o jsonb,
  date_text text, timestamp_text text
);
