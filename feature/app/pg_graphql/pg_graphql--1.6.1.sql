CREATE FUNCTION resolve(query text, variables jsonb DEFAULT '{}', "operationName" text DEFAULT NULL, extensions jsonb DEFAULT NULL)
RETURNS jsonb LANGUAGE c AS 'MODULE_PATHNAME', 'resolve';

CREATE FUNCTION comment_directive(comment_ text)
RETURNS jsonb LANGUAGE c IMMUTABLE AS 'MODULE_PATHNAME', 'comment_directive';
