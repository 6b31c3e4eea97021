import { get } from "../api";
import { Code, Search } from "../components/controls";
import { Badge, Card, Fact, Missing, PageHeader } from "../components/layout";
import { Await, Empty, Notice } from "../components/states";
import { capitalize, plural } from "../format";
import { useLoad } from "../load";
import { useSession } from "../permissions";
import { type Params, update } from "../router";
import { type Held, heldGrants, type Holder } from "./roles";

interface User extends Holder {
  /** Only their kinds: "generated" or "chosen". */
  secrets: string[] | null;
  no_login?: boolean;
  /** Bytes per second on each node. */
  write_rate?: number;
}

const everyMs = 10_000;
const rights = ["read", "append", "write", "define", "monitor"] as const;

export function Users({ params }: { params: Params }) {
  const session = useSession();
  const users = useLoad([], async (signal) => (await get<User[] | null>("v1/users", {}, signal)) ?? [], everyMs);
  const search = <Search label="Filter by name or grant" value={params.find} onSearch={(find) => update({ find }, "replace")} />;
  return (
    <>
      <PageHeader title="Users" note="Who may log in, and what each user or role may do" />
      {!session.protected && (
        <Notice tone="warning">
          Authentication is off: every client may read, write and delete all data. Grants take effect after <code>dunlin auth on</code>.
        </Notice>
      )}
      <Card title={users.data ? plural(users.data.length, "user") : "Users"} actions={search}>
        <Await loaded={users}>{(all) => <UserTable users={all} filter={params.find ?? ""} self={session.user} />}</Await>
      </Card>
      <Card title="Change users" note="With the command line, or with CQL's role statements">
        <dl class="facts commands">
          <Fact label="Add a user">
            <Code text="dunlin user add NAME --read 'PREFIX*' --append 'PREFIX*'" />
          </Fact>
          <Fact label="Grant more">
            <Code text="dunlin user grant NAME --read table:KEYSPACE.TABLE" />
          </Fact>
          <Fact label="Limit writes">
            <Code text="dunlin user limit NAME --write-rate 5MB" />
          </Fact>
          <Fact label="New password">
            <Code text="dunlin user secret NAME" />
          </Fact>
        </dl>
      </Card>
    </>
  );
}

function UserTable({ users, filter, self }: { users: User[]; filter: string; self?: string }) {
  const wanted = filter.trim().toLowerCase();
  const byName = new Map(users.map((u) => [u.name, u]));
  const texts = (u: User) => [u.name, ...(u.roles ?? []), ...heldGrants(u, byName).map((g) => (g.right === "admin" ? "administrator" : `${g.right} ${g.on}`))];
  const shown = users.filter((u) => texts(u).some((text) => text.toLowerCase().includes(wanted)));
  if (shown.length === 0) {
    return <Empty icon="users" title={users.length === 0 ? "There are no users yet" : "No user matches"} />;
  }
  return (
    <div class="scroll">
      <table class="stacked users" aria-label="Users">
        <thead>
          <tr>
            <th>Name</th>
            <th>Password</th>
            <th>Write rate</th>
            <th>Grants</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((user) => (
            <tr key={user.name}>
              <td>
                <strong class="name" title={user.name}>
                  {user.name}
                </strong>
                {user.name === self && <small>you</small>}
              </td>
              <td data-label="Password">
                <Password user={user} />
              </td>
              <td data-label="Write rate">
                <WriteRate limit={user.write_rate} />
              </td>
              <td class="fill wrap wide">
                <Grants grants={heldGrants(user, byName)} roles={user.roles ?? []} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Password({ user }: { user: User }) {
  const newest = user.secrets?.at(-1);
  if (user.no_login || !newest) {
    return <span class="muted">Cannot log in</span>;
  }
  return (
    <>
      {capitalize(newest)}
      {user.secrets!.length > 1 && <small>the old one still works</small>}
    </>
  );
}

const sizeUnits = Object.entries({ GiB: 2 ** 30, GB: 1e9, MiB: 2 ** 20, MB: 1e6, KiB: 2 ** 10, KB: 1e3 });

/** Shows a limit exactly, so that 5MB does not come back as 4.8 MiB. */
function WriteRate({ limit }: { limit?: number }) {
  if (!limit) {
    return <span class="muted">Unlimited</span>;
  }
  const [unit, size] = sizeUnits.find(([, bytes]) => limit % bytes === 0) ?? ["B", 1];
  return (
    <>
      {limit / size} {unit}/s<small>per node</small>
    </>
  );
}

function Grants({ grants, roles }: { grants: Held[]; roles: string[] }) {
  const admin = grants.find((g) => g.right === "admin");
  if (admin) {
    return (
      <>
        <Badge tone="info">Administrator</Badge>
        {admin.through && <small>through the role {admin.through}</small>}
      </>
    );
  }
  const lines: { label: string; items: Pick<Held, "on" | "through">[] }[] = [
    ...rights.map((right) => ({ label: capitalize(right), items: grants.filter((g) => g.right === right) })),
    { label: "Roles", items: roles.map((on) => ({ on })) },
  ].filter(({ items }) => items.length > 0);
  if (lines.length === 0) {
    return <Missing />;
  }
  return (
    <dl class="grants">
      {lines.map(({ label, items }) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>
            {items.map(({ on, through }) => (
              <code key={on}>
                {on}
                {through && <bdi class="muted"> through {through}</bdi>}
              </code>
            ))}
          </dd>
        </div>
      ))}
    </dl>
  );
}
