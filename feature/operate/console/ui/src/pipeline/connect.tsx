// Forms that connect a bucket, a broker or another database: its extension, server, user mapping and foreign tables.
import type { Row } from "../api";
import type { Field } from "../components/field";
import { Action } from "../components/form";
import { fieldsOf, optional, type Parameter, required } from "../object/routine";
import { identifier, literal } from "../sql";

/** Its parameters have the names of the wrapper's options. */
interface Connector {
  wrapper: string;
  server: Parameter[];
  mapping: Parameter[];
  table: Parameter[];
  /** Returns the statement that creates the foreign tables in a schema, which has the server's name. */
  tables?: (server: string, values: Row<string>, options: string) => string;
  /** What is previewed afterwards. */
  source: (server: string, values: Row<string>) => string;
}

const text = (name: string, description: string) => required(name, "text", description);
const login = (user: string) => [optional(user, "text", "The login, if it needs one."), optional("password", "text", "Its password.")];
const ssl = optional("ssl", "boolean", "Whether to use TLS.");
const port = optional("port", "text", "If it is not the usual one.");

const messages = (server: string, _: Row<string>, options: string) =>
  `CREATE FOREIGN TABLE ${server}.messages (payload text OPTIONS (metadata 'value')) SERVER ${server}${options}`;
const broker = { tables: messages, source: (server: string) => `${server}.messages` };
const database = {
  table: [text("remote_schema", "The schema or database with the tables."), optional("table", "text", "By default all of them.")],
  tables: (server: string, { remote_schema = "", table = "" }: Row<string>) =>
    `IMPORT FOREIGN SCHEMA ${identifier(remote_schema)}${table && ` LIMIT TO (${identifier(table)})`} FROM SERVER ${server} INTO ${server}`,
  source: (server: string, { table }: Row<string>) => (table ? `${server}.${identifier(table)}` : ""),
};

export const connectors: Record<"Files" | "Broker" | "Database", Record<string, Connector>> = {
  Files: {
    S3: {
      wrapper: "s3_fdw",
      server: [
        text("endpoint", "Such as https://s3.eu-west-1.amazonaws.com."),
        text("scope", "The bucket that these keys are for, as s3://BUCKET."),
        optional("region", "text", "Such as eu-west-1."),
      ],
      mapping: [
        optional("access_key_id", "text", "Without keys, requests are anonymous."),
        optional("secret_access_key", "text", "Its secret."),
      ],
      table: [],
      source: (_, { scope = "" }) => `${scope.replace(/\/$/, "")}/`,
    },
  },
  Broker: {
    Kafka: {
      wrapper: "kafka_fdw",
      server: [
        text("brokers", "A list of HOST:PORT."),
        ssl,
        optional("sasl_mechanism", "text", "PLAIN (default), SCRAM-SHA-256 or SCRAM-SHA-512."),
        optional("registry", "text", "The URL of the schema registry."),
      ],
      mapping: login("username"),
      table: [
        text("topic", "It is read from its earliest offsets."),
        optional("format", "text", "`json` (default), `avro` or `protobuf`."),
      ],
      tables: (server, values, options) =>
        /^(avro|protobuf)$/.test(values.format ?? "")
          ? `IMPORT FOREIGN SCHEMA topics LIMIT TO (${identifier(values.topic ?? "")}) FROM SERVER ${server} INTO ${server} OPTIONS (format ${literal(values.format ?? "")})`
          : messages(server, values, options),
      source: (server, { format = "", topic = "" }) => `${server}.${/^(avro|protobuf)$/.test(format) ? identifier(topic) : "messages"}`,
    },
    NATS: {
      ...broker,
      wrapper: "nats_fdw",
      server: [text("servers", "A list of HOST:PORT."), ssl],
      mapping: [...login("username"), optional("token", "text", "Instead of a login.")],
      table: [text("stream", "A JetStream stream."), optional("subject", "text", "It may have wildcards.")],
    },
    MQTT: {
      ...broker,
      wrapper: "mqtt_fdw",
      server: [text("broker", "HOST:PORT."), ssl],
      mapping: login("username"),
      table: [text("topic", "A filter. The preview shows its retained messages.")],
    },
  },
  Database: {
    PostgreSQL: {
      ...database,
      wrapper: "postgres_fdw",
      server: [text("host", "Its wal_level has to be logical."), text("dbname", "The database."), port],
      mapping: login("user"),
    },
    MySQL: {
      ...database,
      wrapper: "mysql_fdw",
      server: [text("host", "MySQL or MariaDB, with a binary log."), port],
      mapping: login("username"),
    },
    MongoDB: {
      wrapper: "mongo_fdw",
      server: [text("address", "A member of a replica set."), port, ssl],
      mapping: login("username"),
      table: [text("database", "The database."), text("collection", "The collection.")],
      tables: (server, _, options) => `CREATE FOREIGN TABLE ${server}.documents (_id text, __doc jsonb) SERVER ${server}${options}`,
      source: (server) => `${server}.documents`,
    },
  },
};

function statements({ wrapper, server, mapping, table, tables }: Connector, values: Row<string>) {
  const name = identifier(values.name ?? "");
  const options = (parameters: Parameter[]) => {
    const given = parameters.filter((p) => values[p.name]).map((p) => `${identifier(p.name)} ${literal(values[p.name] ?? "")}`);
    return given.length ? ` OPTIONS (${given.join(", ")})` : "";
  };
  return [
    `CREATE EXTENSION IF NOT EXISTS ${wrapper} SCHEMA public`,
    `CREATE SERVER ${name} FOREIGN DATA WRAPPER ${wrapper}${options(server)}`,
    (options(mapping) || tables) && `CREATE USER MAPPING FOR CURRENT_USER SERVER ${name}${options(mapping)}`,
    tables && `CREATE SCHEMA ${name}`,
    tables?.(name, values, options(table)),
  ];
}

export function Connect({ title, connector, onDone }: { title: string; connector: Connector; onDone: (source: string) => void }) {
  const { server, mapping, table, tables } = connector;
  const name = text("name", tables ? "Of the connection, and of a new schema for its foreign tables." : "Of the connection.");
  const shown: Record<string, Partial<Field>> = Object.fromEntries(
    [...mapping, { name: "table" }].map((p) => [p.name, { advanced: false }]),
  );
  return (
    <Action<string>
      label={`Connect ${title}`}
      fields={fieldsOf([name, ...server, ...mapping, ...table], { ...shown, dbname: { label: "Database" } })}
      sql={(values) => statements(connector, values)}
      onDone={(values) => onDone(connector.source(identifier(values.name ?? ""), values))}
    />
  );
}
