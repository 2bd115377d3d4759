// The replies of the JSON API. docs/reference/http-api.md says what the fields mean.
declare namespace Api {
  type Level = "ok" | "warning" | "problem" | "outage";
  type Metric = "reads" | "writes" | "size";

  interface Answer {
    level: Level;
    value: string;
    detail: string;
    number: number | null;
  }

  interface Finding {
    level: Level;
    text: string;
    next_step: string;
  }

  interface Answers {
    health: Answer;
    spare_stores?: Answer | null;
    memory?: Answer | null;
    fullest_disk?: Answer | null;
    last_backup?: Answer | null;
    last_scrub?: Answer | null;
    last_probe?: Answer | null;
    watches?: Answer | null;
    findings: Finding[];
  }

  /** The fields that both pages need to judge a reply. A gateway's data is never stale. */
  interface State {
    now_ms: number;
    version: string;
    answers: Answers;
    is_stale?: boolean;
    sampled_ms?: number | null;
    members?: Member[];
  }

  interface Store {
    id: number;
    address: string;
    zone: string | null;
    rack: string | null;
    host: string | null;
    state: string;
    faults?: string[];
    silent_seconds: number | null;
    disk: string | null;
    capacity_bytes: number | null;
    available_bytes: number | null;
    data_bytes: number | null;
    leaders: number | null;
    replicas: number | null;
    reads_per_second: number | null;
    writes_per_second: number | null;
  }

  interface Member {
    id: number;
    address: string;
    role: string;
    is_self: boolean;
    is_silent: boolean | null;
    silent_seconds: number | null;
    entries_behind: number | null;
    page_url: string | null;
  }

  interface ListedGateway {
    address: string;
    host: string | null;
    version: string | null;
    state: string;
    faults?: string[];
    problem: string | null;
    silent_seconds: number | null;
    uptime_seconds: number | null;
    clients: number | null;
    commands_per_second: number | null;
  }

  interface LeaderlessRegion {
    id: number;
    age_seconds: number | null;
    last_store_id: number | null;
  }

  interface Task {
    kind: string | null;
    region_id: number;
    from_store_id: number | null;
    to_store_id: number | null;
    done_bytes: number | null;
    total_bytes: number | null;
    step: string;
    waits_for?: string;
  }

  interface Tasks {
    running: Task[];
    running_count: number;
    repair: { regions: number; replicas_left: number; replicas_done: number; explanation: string };
    balance: { is_paused: boolean; bytes_left: number; bytes_done: number; explanation: string };
    done: { splits: number; merges: number; moves: number; repairs: number };
  }

  interface HotKey {
    key: string;
    reads_per_second: number;
    writes_per_second: number;
    region_id?: number | null;
    store_id?: number | null;
    redis_database?: number | null;
    redis_slot?: number;
  }

  interface HotKeys {
    most_read: HotKey[];
    most_written: HotKey[];
  }

  interface Event {
    id: number;
    at_ms: number;
    level: Level;
    text: string;
  }

  interface Cluster extends State {
    cluster_id: string | null;
    regions: number | null;
    stores: Store[];
    members: Member[];
    gateways: ListedGateway[];
    regions_without_leader: { count: number; list: LeaderlessRegion[] };
    tasks: Tasks;
    hot_keys: HotKeys;
    events: Event[];
  }

  interface History {
    at_ms: number[];
    series: Record<string, (number | null)[] | undefined>;
  }

  interface HeatRow {
    start: string;
    regions: number;
    region_id: number | null;
    leader_store_id: number | null;
    store_ids: number[];
  }

  interface HeatMap {
    metric: Metric;
    at_ms: number[];
    step_ms: number;
    rows: HeatRow[];
    unit: number;
    values: (number[] | null)[];
  }

  interface Command {
    name: string;
    calls: number;
    errors: number;
    calls_per_second: number | null;
    mean_seconds: number | null;
  }

  interface SlowCommand {
    id: number;
    at_ms: number;
    duration_seconds: number;
    command: string;
    client: string;
  }

  interface Gateway extends State {
    uptime_seconds: number;
    mode: "embedded" | "cluster";
    clients: number;
    commands: Command[];
    slow_commands: SlowCommand[];
    hot_keys: HotKeys | null;
  }
}
