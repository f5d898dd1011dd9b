import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Row } from "../api";
import { number } from "../format";
import { type Loaded, type PageQuery, useRows } from "../hooks";
import { Pager, Search } from "./input";
import { Await, Card, type CardProps, Empty, Scroll } from "./layout";

type Show<K extends string> = ((value: string, row: Row<K>) => ComponentChildren) & { numeric?: boolean };

interface ListProps<K extends string> extends CardProps {
  /** For each field its heading, perhaps with a function that shows it, or null if it has no column. */
  columns: Record<K, string | [heading: string, show: Show<NoInfer<K>>] | null>;
  actions?: (row: Row<NoInfer<K>>) => ComponentChildren;
  empty: ComponentChildren;
  /** False if the rows are one page of a search on the server. */
  searchable?: boolean;
}

const pageSize = 50;
const collator = new Intl.Collator("en", { numeric: true });

function Table<K extends string>({ title, columns, actions, rows }: ListProps<K> & { rows: Row<K>[] }) {
  const [order, setOrder] = useState<{ key: K; sign: number }>();
  const [wanted, setPage] = useState(0);
  const sorted = useMemo(() => {
    const compare = (a: string, b: string) => Number(a) - Number(b) || collator.compare(a, b);
    return order ? rows.toSorted((a, b) => order.sign * compare(a[order.key], b[order.key])) : rows;
  }, [rows, order]);
  const page = Math.min(wanted, Math.floor((rows.length - 1) / pageSize));
  const [from, to] = [page * pageSize, Math.min((page + 1) * pageSize, rows.length)];
  const shown = (Object.keys(columns) as K[]).flatMap((key) => {
    const column: string | [string, Show<K>] | null = columns[key];
    const [heading, show] = Array.isArray(column) ? column : [column];
    return heading ? [{ key, heading, show, align: show?.numeric ? "number" : undefined }] : [];
  });
  return (
    <>
      <Scroll label={title}>
        <table class="report">
          <thead>
            <tr>
              {shown.map(({ key, heading, align }) => (
                <th key={key} class={align} aria-sort={order?.key !== key ? undefined : order.sign > 0 ? "ascending" : "descending"}>
                  <button type="button" onClick={() => setOrder({ key, sign: order?.key === key ? -order.sign : align ? -1 : 1 })}>
                    {heading}
                  </button>
                </th>
              ))}
              {actions && <th class="number">Actions</th>}
            </tr>
          </thead>
          <tbody>
            {sorted.slice(from, to).map((row, i) => (
              <tr key={i}>
                {shown.map(({ key, heading, show, align }) => (
                  <td key={key} class={align} data-label={heading}>
                    {(show ? show(row[key], row) : row[key]) || null}
                  </td>
                ))}
                {actions && <td class="actions">{actions(row)}</td>}
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
      {rows.length > pageSize && (
        <div class="foot">
          {number(from + 1)} to {number(to)} of {number(rows.length)}
          <Pager page={page} more={to < rows.length} onChange={setPage} />
        </div>
      )}
    </>
  );
}

/** A card with rows that can be filtered, sorted and paged. */
export function List<K extends string>({ value, ...props }: ListProps<K> & { value: Loaded<Row<NoInfer<K>>[]> }) {
  const [filter, setFilter] = useState("");
  const matching = useMemo(() => {
    const wanted = filter.toLowerCase();
    return value.data?.filter((row) => !wanted || Object.values<string>(row).some((text) => text.toLowerCase().includes(wanted))) ?? [];
  }, [value.data, filter]);
  const search = props.searchable !== false && (filter || matching.length > 12) && (
    <Search label={`Filter ${props.title}`} placeholder="Filter" onChange={setFilter} />
  );
  return (
    <Card
      {...props}
      tools={
        <>
          {search}
          {props.tools}
        </>
      }
    >
      <Await value={value}>
        {(rows) =>
          matching.length ? (
            <Table {...props} rows={matching} />
          ) : (
            <Empty>{rows.length ? "Nothing matches the filter." : props.empty}</Empty>
          )
        }
      </Await>
    </Card>
  );
}

/** A List of a query's rows. */
export function Report<K extends string>({ sql, params, mode = "catalog", every, timeZone, ...props }: ListProps<K> & PageQuery) {
  return <List<K> {...props} value={useRows<K>({ sql, params, mode, every, timeZone })} />;
}
