// The schema that drizzle-kit.ts pushes. REVISED widens a column, and adds an index and an enum label.
import { gt, sql } from "drizzle-orm";
import * as d from "drizzle-orm/pg-core";

const revised = Boolean(process.env.REVISED);

export const state = d.pgEnum("state", revised ? ["open", "review", "done", "archived"] : ["open", "done", "archived"]);

export const tenant = d.pgTable("tenant", {
  id: d.integer().primaryKey().generatedAlwaysAsIdentity(),
  name: d.varchar({ length: revised ? 200 : 80 }).notNull().unique(),
  settings: d.jsonb().default({}),
  created: d.timestamp({ withTimezone: true }).defaultNow(),
});

export const project = d.pgTable(
  "project",
  { tenant: d.integer().notNull().references(() => tenant.id), id: d.serial(), region: d.text(), code: d.text() },
  (t) => [d.primaryKey({ columns: [t.tenant, t.id] }), d.unique().on(t.region, t.code)],
);

function projectItem(name: string) {
  return d.pgTable(
    name,
    {
      tenant: d.integer().notNull(),
      project: d.integer().notNull(),
      number: d.integer().notNull(),
      title: d.text().notNull(),
      state: state().default("open"),
      cost: d.numeric({ precision: 10, scale: 2 }),
    },
    (t) => [
      d.primaryKey({ columns: [t.tenant, t.project, t.number] }),
      d.foreignKey({ columns: [t.tenant, t.project], foreignColumns: [project.tenant, project.id] }).onDelete("cascade"),
      d.check(`${name}_cost`, sql`cost >= 0`),
      d.index().on(t.state, t.title.desc()),
      ...(revised && name === "task" ? [d.index().on(t.cost)] : []),
    ],
  );
}

export const [task, bug, risk, invoice, meeting] = ["task", "bug", "risk", "invoice", "meeting"].map(projectItem);

export const costly = d.pgView("costly").as((query) => query.select({ title: task.title }).from(task).where(gt(task.cost, "100")));
