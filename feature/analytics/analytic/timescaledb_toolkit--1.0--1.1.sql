CREATE TYPE toolkit_unsupported AS ENUM ();
-- Generated statements of version 1.1 follow (library.go).
