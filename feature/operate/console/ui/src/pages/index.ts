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
import { HealthPage } from "./health";
import { HistoryPage } from "./history";
import { ImportPage } from "./import";
import { IndexesPage } from "./indexes";
import { JobsPage } from "./jobs";
import { LineagePage } from "./lineage";
import { LogPage } from "./log";
import { ModelsPage } from "./models";
import { NodesPage } from "./nodes";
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
import { WorkflowsPage } from "./workflows";

/** The page at #/title/argument. */
interface Page {
  title: string;
  View: ComponentType<{ argument: string }>;
}

export const menu: Record<string, Page[]> = {
  Explore: [
    { title: "Query", View: QueryPage },
    { title: "Dashboards", View: DashboardsPage },
  ],
  Data: [
    { title: "Tables", View: TablesPage },
    { title: "Diagram", View: DiagramPage },
    { title: "Branches", View: BranchesPage },
    { title: "Catalog", View: CatalogPage },
    { title: "Lineage", View: LineagePage },
    { title: "Schema history", View: HistoryPage },
    { title: "Indexes", View: IndexesPage },
    { title: "Storage", View: StoragePage },
    { title: "Import", View: ImportPage },
  ],
  Applications: [
    { title: "API", View: APIPage },
    { title: "Queues", View: QueuesPage },
    { title: "Workflows", View: WorkflowsPage },
    { title: "Models", View: ModelsPage },
  ],
  Activity: [
    { title: "Sessions", View: SessionsPage },
    { title: "Statements", View: StatementsPage },
    { title: "Tuning", View: TuningPage },
    { title: "Resources", View: ResourcesPage },
    { title: "Caches", View: CachesPage },
    { title: "Jobs", View: JobsPage },
    { title: "Log", View: LogPage },
  ],
  Operations: [
    { title: "Health", View: HealthPage },
    { title: "Alerts", View: AlertsPage },
    { title: "Nodes", View: NodesPage },
    { title: "Shards", View: ShardsPage },
    { title: "Backups", View: BackupsPage },
    { title: "Roles", View: RolesPage },
    { title: "Audit", View: AuditPage },
    { title: "Compliance", View: CompliancePage },
    { title: "Settings", View: SettingsPage },
  ],
};
