import type { ComponentType } from "preact";
import { AlertsPage } from "./alerts";
import { APIPage } from "./api";
import { AuditPage } from "./audit";
import { BackupsPage } from "./backups";
import { BranchesPage } from "./branches";
import { CachesPage } from "./caches";
import { CatalogPage } from "./catalog";
import { CompliancePage } from "./compliance";
import { DashboardsPage } from "./dashboards";
import { DiagramPage } from "./diagram";
import { FilesPage } from "./files";
import { FunctionsPage } from "./functions";
import { HealthPage } from "./health";
import { HistoryPage } from "./history";
import { ImportPage } from "./import";
import { IndexesPage } from "./indexes";
import { JobsPage } from "./jobs";
import { LineagePage } from "./lineage";
import { LogPage } from "./log";
import { ModelsPage } from "./models";
import { NodesPage } from "./nodes";
import { ObjectsPage } from "./objects";
import { OverviewPage } from "./overview";
import { PipelinesPage } from "./pipelines";
import { QueryPage } from "./query";
import { QueuesPage } from "./queues";
import { ResourcesPage } from "./resources";
import { RolesPage } from "./roles";
import { SessionsPage } from "./sessions";
import { SettingsPage } from "./settings";
import { ShardsPage } from "./shards";
import { StatementsPage } from "./statements";
import { StoragePage } from "./storage";
import { TablesPage } from "./tables";
import { TuningPage } from "./tuning";
import { UsersPage } from "./users";
import { WorkflowsPage } from "./workflows";

/** The page at #/title/argument. */
export interface Page {
  title: string;
  View: ComponentType<{ argument: string }>;
  /** The command palette shows and searches it. */
  about: string;
}

export const pageLink = (page: Page) => `#/${page.title.toLowerCase()}`;

/** The pages by section. A section opens at its first. */
export const menu: Record<string, Page[]> = {
  Overview: [{ title: "Overview", View: OverviewPage, about: "What needs attention" }],
  Data: [
    { title: "Tables", View: TablesPage, about: "Rows, columns, policies, grants and triggers" },
    { title: "Import", View: ImportPage, about: "Load a CSV, Excel, JSON or Parquet file" },
    { title: "Diagram", View: DiagramPage, about: "Foreign keys" },
    { title: "Branches", View: BranchesPage, about: "Compare and merge copies of the database" },
    { title: "Schema history", View: HistoryPage, about: "DDL, lint and schema diffs" },
    { title: "Catalog", View: CatalogPage, about: "Search columns and comments; contracts" },
    { title: "Lineage", View: LineagePage, about: "Where columns come from" },
  ],
  Explore: [
    { title: "Query", View: QueryPage, about: "The SQL editor, plans and charts" },
    { title: "Dashboards", View: DashboardsPage, about: "Charts and saved queries" },
  ],
  Application: [
    { title: "API", View: APIPage, about: "Exposed schemas, keys and trial requests" },
    { title: "Users", View: UsersPage, about: "Sign-in: accounts, mail, options and providers" },
    { title: "Files", View: FilesPage, about: "Buckets, uploads and downloads" },
    { title: "Functions", View: FunctionsPage, about: "Edge Functions, their logs and secrets" },
  ],
  Automation: [
    { title: "Objects", View: ObjectsPage, about: "Create, pause and drop policies, checks, sinks and more" },
    { title: "Pipelines", View: PipelinesPage, about: "Continuous loads and their rejected rows" },
    { title: "Jobs", View: JobsPage, about: "Schedules, sinks and running commands" },
    { title: "Workflows", View: WorkflowsPage, about: "Steps and runs" },
    { title: "Queues", View: QueuesPage, about: "Messages and topics" },
    { title: "Models", View: ModelsPage, about: "Machine learning: versions and drift" },
  ],
  Performance: [
    { title: "Statements", View: StatementsPage, about: "Slow and frequent queries" },
    { title: "Sessions", View: SessionsPage, about: "Connections and locks" },
    { title: "Tuning", View: TuningPage, about: "Index advice and plan baselines" },
    { title: "Indexes", View: IndexesPage, about: "Sizes and use" },
    { title: "Storage", View: StoragePage, about: "Disk use, tablespaces and tiering" },
    { title: "Caches", View: CachesPage, about: "Memory and hit rates" },
    { title: "Resources", View: ResourcesPage, about: "Resource groups and quotas" },
  ],
  Security: [
    { title: "Roles", View: RolesPage, about: "Logins, passwords and privileges" },
    { title: "Audit", View: AuditPage, about: "Who did what" },
    { title: "Compliance", View: CompliancePage, about: "Controls, legal holds and erasures" },
  ],
  Operations: [
    { title: "Health", View: HealthPage, about: "Checks and metrics" },
    { title: "Alerts", View: AlertsPage, about: "Rules and notifications" },
    { title: "Nodes", View: NodesPage, about: "CPU, disk and lag of the cluster" },
    { title: "Shards", View: ShardsPage, about: "Distributed tables and rebalancing" },
    { title: "Backups", View: BackupsPage, about: "Archive, restore and undrop" },
    { title: "Log", View: LogPage, about: "The server log" },
    { title: "Settings", View: SettingsPage, about: "Configuration and its history" },
  ],
};
