import { get } from "../api";
import { Code } from "../components/controls";
import { Badge, Card, Fact, PageHeader } from "../components/layout";
import { Await, Empty } from "../components/states";
import { since, timestamp } from "../format";
import { type Loaded, useLoad } from "../load";
import { Findings } from "../overview/health";
import type { Diagnosis, Status } from "../types";
import { shellLocation, shellWord } from "./shell-word";

const everyMs = 10_000;

type Backup = Status["last_backup"];

export function Backups({ status }: { status: Loaded<Status> }) {
  // The doctor decides when a backup is too old.
  const diagnosis = useLoad([], (signal) => get<Diagnosis>("v1/doctor", {}, signal), everyMs);
  const findings = diagnosis.data?.findings.filter((f) => f.check === "backup") ?? [];
  return (
    <>
      <PageHeader title="Backups" note="The cluster records only its last complete backup. Nodes never read the location, so they cannot tell whether the backup is still there." />
      <Card title="Last backup" actions={findings.length > 0 && <Badge tone="warning">Overdue</Badge>}>
        <Await loaded={status}>{({ last_backup }) => <Last backup={last_backup} />}</Await>
        <Findings findings={findings} />
      </Card>
      {status.data && <Commands backup={status.data.last_backup} />}
    </>
  );
}

function Last({ backup }: { backup: Backup }) {
  if (!backup) {
    return (
      <Empty icon="backups" title="No backup is recorded">
        Replicas do not protect against a mistaken DELETE or a lost site. Backups of single tables are not recorded.
      </Empty>
    );
  }
  return (
    <dl class="facts">
      <Fact label="Finished">
        <strong>{since(backup.finished)} ago</strong>
        <small>{timestamp(backup.finished).slice(0, -4)} UTC</small>
      </Fact>
      <Fact label="Id">
        <code>{backup.id}</code>
      </Fact>
      <Fact label="Location">
        <code>{backup.destination}</code>
        {!backup.destination.startsWith("s3://") && <small>On the machine that ran the backup</small>}
      </Fact>
      {backup.endpoint && (
        <Fact label="S3 endpoint">
          <code>{backup.endpoint}</code>
        </Fact>
      )}
    </dl>
  );
}

function Commands({ backup }: { backup: Backup }) {
  const endpoint = backup?.endpoint ? ` --endpoint ${shellWord(backup.endpoint)}` : "";
  const location = backup ? shellLocation(backup.destination) + endpoint : "LOCATION";
  return (
    <Card title="Commands" note={!backup && "LOCATION is a directory, or s3://BUCKET/PATH"}>
      <dl class="facts commands">
        <Fact label="Back up now">
          <Code text={`dunlin backup create ${location}`} />
        </Fact>
        <Fact label="List all backups">
          <Code text={`dunlin backup list ${location}`} />
        </Fact>
        <Fact label="Verify">
          <Code text={`dunlin backup verify ${location} --read`} />
        </Fact>
        <Fact label="Search them as an archive">
          <Code text={`dunlin query '{stream=~".+"} |= "TEXT"' --since 365d --archive ${location}`} />
        </Fact>
      </dl>
    </Card>
  );
}
