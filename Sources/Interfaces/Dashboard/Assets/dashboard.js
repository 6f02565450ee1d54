// Draws the documents of DashboardData. Cluster data only ever becomes text nodes, never markup.
"use strict";

const INTERVAL = 5000; // NodeUsage.Interval.milliseconds
const WINDOW = 15 * 60 * 1000;
let cluster = null;
let measured = { uptime: [], alerts: [], disks: {}, load: [], traffic: [], unreachable: [], untimed: [] };
let measuredAt = Date.now();

const byId = (id) => document.getElementById(id);
const present = (children) => children.flat(3).filter((each) => each != null && each !== false);
const clock = (milliseconds) => new Date(milliseconds).toLocaleTimeString([], { hour12: false });
const number = (value) => (value >= 100 || value === 0 ? value.toFixed(0) : value.toFixed(1));
const size = (bytes) => (bytes >= 2 ** 30 ? `${(bytes / 2 ** 30).toFixed(1)} GiB` : `${Math.round(bytes / 2 ** 20)} MiB`);
const duration = (milliseconds) =>
  (milliseconds == null ? "–" : milliseconds >= 1000 ? `${number(milliseconds / 1000)} s` : `${milliseconds} ms`);

function element(tag, className, ...children) {
  const node = document.createElement(tag);
  if (className) node.className = className;
  node.append(...present(children));
  return node;
}

function shape(tag, attributes, ...children) {
  const node = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children);
  return node;
}

const span = (className, ...children) => element("span", className, ...children);

function table(header, rows) {
  const row = (tag, cells) => element("tr", "", cells.map((cell) => element(tag, "", cell)));
  return element("table", "", row("th", header), rows.map((cells) => row("td", cells)));
}

// Content that has not changed stays, and so do its selection and scroll position.
function fill(id, ...children) {
  const [target, next] = [byId(id), present(children)];
  if (next.length === target.children.length && next.every((node, index) => node.isEqualNode(target.children[index]))) return;
  const offset = target.querySelector(".scroll")?.scrollTop;
  target.replaceChildren(...next);
  if (offset) target.querySelector(".scroll")?.scrollTo(0, offset);
}

function section(id, title, header, rows) {
  byId(id).hidden = rows.length === 0;
  fill(id, element("h2", "", title), element("div", id === "services" ? "" : "scroll", table(header, rows)));
}

function ago(milliseconds) {
  const seconds = Math.abs(Date.now() - milliseconds) / 1000;
  const [unit, length] = [["d", 86400], ["h", 3600], ["min", 60]].find(([, each]) => seconds >= 2 * each) ?? ["s", 1];
  const text = `${Math.round(seconds / length)} ${unit}`;
  return milliseconds > Date.now() ? `in ${text}` : `${text} ago`;
}

function choices(id, names, first) {
  const select = byId(id);
  const [chosen, all] = [select.value, first ? [first, ...names] : names];
  if (all.join() === [...select.options].map((option) => option.value).join()) return;
  select.replaceChildren(...all.map((name) => new Option(name, name)));
  if (all.includes(chosen)) select.value = chosen;
}

// --- Names in place of internal IDs

// `tercet cluster init` appends a random part to the name.
const clusterName = (identity) => identity.replace(/-[0-9a-f]{8}$/, "");
const imageName = (image) => image.replace(/@sha256:[0-9a-f]+$/, "");
const operatorName = (origin) => (origin?.startsWith("operator/") ? origin.slice("operator/".length) : null);

// Calls containers (STACK_SERVICE.SLOT.ID) and tasks STACK/SERVICE.SLOT, as the zones do.
function readable(text) {
  const services = cluster?.services ?? [];
  return text
    .replace(/\b([\w-]+_[\w-]+)\.(\d+)\.[0-9a-z]+\b/g, (container, prefix, slot) => {
      const service = services.find((each) => each.name.replace("/", "_") === prefix);
      return service ? `${service.name}.${slot}` : container;
    })
    .replace(/\btask ([0-9a-z]+)\b/g, (words, id) => {
      const task = services.flatMap((service) => service.tasks).find((each) => each.id === id);
      return task ? `task ${task.service}.${task.slot}` : words;
    });
}

// --- Problems and rollouts

const withCommands = (text) => text.split("`").map((part, index) => (index % 2 ? element("code", "", part) : part));

// Each group is a cause: {message, code, effects, nextStep}, of which only the message is required.
function verdict(className, text, groups, visitors) {
  Object.assign(byId("verdict"), { className, textContent: text });
  document.title = `${text} · Tercet`;
  const tone = { ready: "good", down: "bad" }[visitors?.state] ?? "warn";
  const code = (problem) => problem.code && element("code", "muted", ` ${problem.code}`);
  byId("problems").hidden = groups.length === 0 && (!visitors || visitors.state === "ready");
  fill("problems", element("h2", "bad", "Problems"),
    groups.map((cause) => element("div", "cause",
      element("b", "", readable(cause.message)), code(cause),
      cause.effects?.length > 0 && element("ul", "", cause.effects.map((effect) => element("li", "", readable(effect.message), code(effect)))),
      cause.nextStep && element("p", "", span("muted", "Next: "), withCommands(cause.nextStep)))),
    visitors && element("p", `visitors ${tone}`, visitors.summary));
}

function drawProblems(moving) {
  const details = cluster.status.problemDetails;
  const causes = details.flatMap((problem, index) =>
    problem.cause == null ? { ...problem, effects: details.filter((each) => each.cause === index) } : []);
  const sites = measured.uptime.filter((site) => site.state !== "up").map((site) => ({ message: `${site.url} is ${site.summary}` }));
  // The status knows only the answering manager's uptime checks.
  const visitors = sites.length && cluster.status.visitors?.state === "ready" ? null : cluster.status.visitors;
  const groups = [...causes, ...sites];
  if (groups.length) verdict("bad", groups.length === 1 ? "1 problem" : `${groups.length} problems`, groups, visitors);
  else if (visitors && visitors.state !== "ready") verdict("warn", "Visitors may get errors", [], visitors);
  else verdict(moving.length ? "warn" : "good", moving.length ? "Rolling out" : "Healthy", []);
}

function drawRollouts(moving) {
  section("rollouts", "Rollouts", ["Service", "Progress", "Image", "Failed tasks"], moving.map((service) => {
    const done = service.tasks.filter((task) => task.wanted && task.phase === "serving").length;
    const bar = Object.assign(element("progress"), { max: Math.max(1, service.wanted), value: done });
    const verb = service.rollout.phase === "updating" ? "updated" : "rolled back";
    return [service.name, [bar, ` ${done} of ${service.wanted} ${verb}`], imageName(service.image), service.rollout.failures];
  }));
}

// Rollouts and jobs have tables of their own.
function drawOperations() {
  const operations = (cluster.status.operations ?? []).filter(({ kind }) => !["rollout", "job-run"].includes(kind));
  section("operations", "Operations", ["Operation", "Phase", "Nodes", "Owner", "Time left"], operations.map((operation) => [
    operation.summary.replace(/^the /, ""), [operation.phase, operation.stopsServices && span("warn", " · services down")], operation.nodes.join(", ") || "–",
    operatorName(operation.owner) ?? "–", operation.remainingSeconds == null ? "–" : `${operation.remainingSeconds} s`,
  ]));
}

// --- Zones

function taskChip(task) {
  const tone = { serving: "good", failed: "bad", unhealthy: "bad", unknown: "bad" }[task.phase] ?? "warn";
  const phase = task.phase === "well" ? "healthy" : task.phase;
  const note = phase !== "serving" ? ` · ${phase}` : task.wanted ? "" : " · old";
  const chip = span(`chip ${task.wanted || tone === "bad" ? tone : "muted"}`, `${task.service}.${task.slot}${note}`);
  chip.title = [imageName(task.image), task.message].filter(Boolean).join("\n");
  return chip;
}

function databaseChips(node) {
  return cluster.status.databases.flatMap((database) => {
    if (database.primary === node.name) {
      if (database.primaryUnheard) return span("chip warn", `${database.name} · primary · not heard`);
      return span(`chip ${database.writable ? "primary" : "bad"}`, `${database.name} · primary`, !database.writable && " · no writes");
    }
    if (database.secondary !== node.name) return [];
    return span(`chip ${database.replicated ? "good" : "warn"}`, `${database.name} · secondary, ${database.replicated ? "in sync" : "catching up"}`);
  });
}

// Nodes on the cluster network test their links themselves. For others only the managers' view is known.
function links(node) {
  const { status } = cluster;
  const onNetwork = (name) => status.network?.nodes.find((each) => each.name === name);
  const cuts = status.problemDetails.filter((problem) => problem.code === "link_cut");
  const isHeard = (name) => status.unheard?.includes(name) || status.managers.find((each) => each.name === name)?.reachable !== false;
  return status.nodes.filter((other) => other !== node).map((other) => {
    const isTested = onNetwork(node.name) && onNetwork(other.name) && node.reportAgeMilliseconds < 2000;
    const isCut = cuts.some((cut) => [node.name, other.name].every((name) => name === cut.node || name === cut.subject));
    const isUp = !isCut && (isTested ? onNetwork(node.name).reaches.includes(other.name) : isHeard(node.name) && isHeard(other.name));
    return span(`chip ${isUp ? "good" : "bad"}`, `${isUp ? "↔" : "✕"} ${other.name}${isUp ? "" : " · down"}`);
  });
}

function drawNode(node) {
  const services = cluster.services.filter((service) => !service.job);
  const tasks = services.flatMap((service) => service.tasks).filter((task) => task.node === node.name && task.phase !== "completed");
  const state = node.health === "lost" ? span("bad", "lost") : node.availability === "drained" ? span("warn", "drained") : span("good", "ready");
  const line = (label, chips) => chips.length > 0 && element("p", "", span("muted", `${label} `), chips);
  const disks = (measured.disks[node.name] ?? []).map((disk) =>
    span(disk.freeBytes < disk.sizeBytes / 10 ? "bad" : "", `${size(disk.freeBytes)} free (${disk.use.replaceAll(",", ", ")}) `));
  return [
    element("p", "", element("b", "", node.name), ` ${node.address} · `, state, cluster.status.leader?.name === node.name && " · leader"),
    line("Links", links(node)), line("Databases", databaseChips(node)), line("Tasks", tasks.map(taskChip)), line("Disks", disks),
  ];
}

function drawZones() {
  const { nodes } = cluster.status;
  fill("zones", [...new Set(nodes.map((node) => node.zone))].sort().map((zone) => {
    const own = nodes.filter((node) => node.zone === zone);
    const isLost = own.every((node) => node.health === "lost");
    return element("div", isLost ? "zone lost" : "zone", element("h3", "", `Zone ${zone}`), own.map(drawNode));
  }));
}

// --- Plots

// Each line is {name, className, points}, of which the name is optional. A point is [time, value], and null is a gap.
function plot(title, format, lines, start, end) {
  const [width, height, left] = [300, 110, 42];
  const most = Math.max(2, ...lines.flatMap((line) => line.points.map(([, value]) => value ?? 0)));
  const step = 2 * 10 ** Math.floor(Math.log10(most / 2));
  const top = Math.ceil(most / step) * step;
  const x = (time) => left + ((time - start) / (end - start)) * (width - left - 2);
  const y = (value) => 6 + (1 - value / top) * (height - 22);
  // A dash begins each stretch, so that a single value between two gaps is visible.
  const path = (points) => points.map(([time, value], index) => {
    if (value == null) return "";
    const place = `${x(time).toFixed(1)} ${y(value).toFixed(1)}`;
    return points[index - 1]?.[1] == null ? `M${place}m-2 0h2` : `L${place}`;
  }).join("");
  const grid = [0, top / 2, top].flatMap((value) => [
    shape("line", { x1: left, x2: width, y1: y(value), y2: y(value) }),
    shape("text", { x: left - 5, y: y(value) + 3, "text-anchor": "end" }, format(value).replace(".0", "")),
  ]);
  const latest = lines.map(({ name, className, points }, index) =>
    [index > 0 && " · ", span(name ? className : "", name && `${name} `, format(points.at(-1)[1]))]);
  return element("div", "",
    element("h3", "", span("muted", title), span("", latest)),
    shape("svg", { viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": title }, ...grid,
      ...lines.map((line) => shape("path", { class: line.className, d: path(line.points) })),
      shape("text", { x: left, y: height - 2 }, clock(start)), shape("text", { x: width, y: height - 2, "text-anchor": "end" }, clock(end))));
}

function drawPlots() {
  choices("traffic-service", cluster.services.filter((service) => !service.job).map((service) => service.name), "All services");
  const chosen = byId("traffic-service").selectedIndex > 0 ? byId("traffic-service").value : undefined;
  const known = new Map(measured.traffic.filter((point) => point.service === chosen).map((point) => [point.startMilliseconds, point]));
  // The last interval that was complete when the nodes were asked.
  const end = Math.floor(measuredAt / INTERVAL - 1.1) * INTERVAL;
  const start = Math.max(end - WINDOW, Math.min(end - 12 * INTERVAL, ...known.keys()));
  const times = Array.from({ length: (end - start) / INTERVAL + 1 }, (_, index) => start + index * INTERVAL);
  const idle = { requests: 0, errors: 0, requestsInFlight: 0 };
  const line = (className, value, name) => ({ name, className, points: times.map((time) => [time, value(known.get(time) ?? idle)]) });
  const perSecond = (count) => (count * 1000) / INTERVAL;
  const percentiles = [line("plot", (point) => point.medianMilliseconds, "median"), line("warn", (point) => point.p95Milliseconds, "p95")];
  fill("plots",
    plot("Requests/s", number, [line("plot", (point) => perSecond(point.requests))], start, end),
    plot("5xx/s", number, [line("bad", (point) => perSecond(point.errors))], start, end),
    plot("Latency", duration, percentiles, start, end),
    plot("In flight", String, [line("plot", (point) => point.requestsInFlight)], start, end));
  fill("traffic-gaps",
    measured.unreachable.map((node) => element("p", "gap", `Node ${node} does not answer, so its latest traffic is missing.`)),
    measured.untimed.map((node) => element("p", "gap", `Latency and requests in flight lack the requests that enter at ${node}. Upgrade that node.`)));
}

// --- Tables

function drawServices() {
  const figures = ["Requests/s", "5xx/s", "Median", "p95", "In flight", "CPU", "Memory", "Restarts"];
  section("services", "Services", ["Service", "Tasks", "Image", ...figures], cluster.services.filter((service) => !service.job).map((service) => {
    const load = measured.load.find((each) => each.name === service.name);
    const unknown = cluster.status.services.find((each) => each.name === service.name)?.unknown ?? 0;
    const tasks = span(service.serving + unknown < service.wanted ? "bad" : "", `${service.serving} of ${service.wanted}`, unknown > 0 && `, ${unknown} unknown`);
    if (!load) return [service.name, tasks, imageName(service.image), ...figures.map(() => "–")];
    const { cpuCores, cpuLimitCores, memoryBytes, memoryLimitBytes } = load.total;
    const isStalled = load.requestsInFlight > 0 && load.medianMilliseconds == null;
    return [
      service.name, tasks, imageName(service.image), number(load.requestsPerSecond), span(load.errorsPerSecond ? "bad" : "", number(load.errorsPerSecond)),
      duration(load.medianMilliseconds), duration(load.p95Milliseconds), span(isStalled ? "warn" : "", load.requestsInFlight),
      `${number(cpuCores * 100)}%${cpuLimitCores ? ` of ${Math.round(cpuLimitCores * 100)}%` : ""}`,
      size(memoryBytes) + (memoryLimitBytes ? ` of ${size(memoryLimitBytes)}` : ""),
      [load.restarts, load.outOfMemoryKills > 0 && span("bad", ` (${load.outOfMemoryKills} out of memory)`)],
    ];
  }));
}

function drawCaches() {
  section("caches", "Caches", ["Cache", "Node", "State", "Pending purges", "Hits", "Objects"], cluster.status.caches.map((cache) => {
    const isUnheard = cluster.status.unheard?.includes(cache.node);
    const state = cache.reachable ? span("good", "reachable") : isUnheard ? span("warn", "unknown") : span("bad", "unreachable");
    const age = cache.staleSinceMilliseconds && `, the oldest from ${ago(cache.staleSinceMilliseconds)}`;
    const pending = cache.lag === 0 ? "none" : span("warn", cache.lag ?? "a flush", age);
    const requests = cache.counts ? cache.counts.hits + cache.counts.misses : 0;
    return [cache.stack ? readable(cache.name) : "the node's own", cache.node, state, pending,
      requests ? `${number((100 * cache.counts.hits) / requests)}%` : "–", cache.counts?.objects ?? "–"];
  }));
}

function backupResult(last, lastGood) {
  if (!last) return "none yet";
  const outcome = last.outcome === "foreignRepository" ? "refused" : last.outcome;
  const text = `${outcome}, ${ago(last.endedMilliseconds)}`;
  if (outcome === "succeeded") return span("good", text);
  return [span(outcome === "cancelled" ? "warn" : "bad", text), lastGood ? `; last success ${ago(lastGood.endedMilliseconds)}` : "; no success yet"];
}

function backupRow(subject, backup, obstacle) {
  if (!backup) return [subject, span("warn", "not backed up"), "–", "–"];
  const trouble = obstacle ?? (backup.archiveFailure ? "WAL is not being archived" : backup.overdue && "overdue");
  const now = backup.running ? `${backup.running.kind}: ${backup.running.progress}` : trouble ? span("bad", trouble) : "–";
  return [subject, backupResult(backup.lastBackup, backup.lastGoodBackup), backupResult(backup.lastDrill, backup.lastGoodDrill), now];
}

function drawBackups() {
  const { databases, volumes = [], clusterBackup } = cluster.status;
  section("backups", "Backups", ["Of", "Last backup", "Last restore drill", "Now"], [
    ...databases.map((database) => backupRow(`database ${database.name}`, database.backup)),
    // The name of a volume without a backup is generated, and its source is what the stack file says.
    ...volumes.filter((volume) => volume.backup || !volume.disposable).map((volume) =>
      backupRow(`volume ${volume.backup ? volume.name : volume.source}`, volume.backup, volume.obstacle)),
    ...(clusterBackup ? [backupRow("the cluster", clusterBackup)] : []),
  ]);
}

function drawChecks() {
  section("routes", "Routes", ["URL", "Service", "Certificate", "Expires"], (cluster.status.routes ?? []).map((route) => [
    route.url, `${route.service}:${route.port}${route.handover ? `, still served by ${route.handover.from}` : ""}`,
    [span(["issued", "own", "kept"].includes(route.certificateState) ? "good" : "bad", route.certificateState.replace("selfSigned", "self-signed")),
      route.pendingNodes.length > 0 && span("warn", ` · not on ${route.pendingNodes.join(", ")}`)],
    route.notAfterMilliseconds ? ago(route.notAfterMilliseconds) : "–",
  ]));
  section("ingresses", "Ingress", ["Stack", "Addresses", "Holder", "Standby"], (cluster.status.ingresses ?? []).map((ingress) => [
    ingress.stack, ingress.addresses.join(", ") || "–", span(ingress.held ? "good" : ingress.holderUnheard ? "warn" : "bad", ingress.holder ?? "none"),
    ingress.nodes.filter((node) => !node.obstacle && node.name !== ingress.holder).map((node) => node.name).join(", ") || "–",
  ]));
  section("uptime", "Uptime", ["URL", "State", "From", "Certificate"], measured.uptime.map((site) => [
    site.url, span({ up: "good", partial: "warn" }[site.state] ?? "bad", site.summary),
    site.zones.map((zone) => `${zone.zone}: ${zone.failure ?? `${zone.latencyMilliseconds} ms`}`).join(", "),
    site.certificateExpiresMilliseconds ? ago(site.certificateExpiresMilliseconds) : "–",
  ]));
  section("alerts", "Alerts", ["Since", "State", "Alert"], [...measured.alerts].reverse().map((alert) => [
    clock(alert.startedMilliseconds), alert.resolvedMilliseconds ? span("good", "resolved") : span("bad", "firing"), readable(alert.summary),
  ]));
}

function drawWork() {
  section("jobs", "Jobs", ["Job", "Schedule", "Last run", "Next"], (cluster.status.jobs ?? []).map((job) => {
    const run = job.active.at(-1) ?? job.last;
    const tone = { succeeded: "good", failed: "bad", missed: "bad" }[run?.state] ?? "";
    return [job.name, job.schedule ?? job.kind, run ? span(tone, `${run.state}, ${ago(run.dueMilliseconds)}`) : "–",
      job.nextDueMilliseconds ? ago(job.nextDueMilliseconds) : "–"];
  }));
  const mountChip = ({ node, condition }) =>
    span(`chip ${{ ready: "good", failed: "bad" }[condition] ?? "warn"}`, node, condition !== "ready" && ` · ${condition}`);
  section("shared-volumes", "Shared volumes", ["Volume", "Database", "Size", "State", "Mounted on"],
    (cluster.status.sharedVolumes ?? []).map((volume) => [
      volume.name, volume.database, volume.bytes == null ? "–" : size(volume.bytes),
      span({ ready: "good", unused: "muted" }[volume.state] ?? "warn", volume.progress ?? volume.state),
      volume.mounts.length ? volume.mounts.map(mountChip) : "–",
    ]));
  section("history", "Changes by operators", ["Time", "By", "Change"], [...cluster.history].reverse().map((record) => [
    clock(record.wallClockMilliseconds), operatorName(record.origin), [record.summary, record.reason && span("bad", ` (refused: ${readable(record.reason)})`)],
  ]));
}

function draw() {
  if (!cluster) return;
  const { status, services } = cluster;
  const moving = services.filter((service) => ["updating", "rollingBack"].includes(service.rollout?.phase));
  byId("about").textContent = `cluster ${clusterName(status.cluster)} · answered by ${status.answeredBy}`;
  if (!document.body.classList.contains("stale")) drawProblems(moving);
  drawRollouts(moving);
  drawOperations();
  drawZones();
  drawPlots();
  drawServices();
  drawChecks();
  drawCaches();
  drawBackups();
  drawWork();
  choices("log-service", [...services].sort((a, b) => !!a.job - !!b.job).map((service) => service.name));
}

// --- Polling

async function get(path) {
  const response = await fetch(path).catch(() => Promise.reject(new Error("`tercet dashboard` does not answer; start it again")));
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

async function loadLogs() {
  const service = byId("log-service").value;
  if (!service) return;
  const { lines, gaps } = await get(`logs?service=${encodeURIComponent(service)}`).then(
    ({ lines, unreachable }) => ({ lines, gaps: Object.entries(unreachable).map(([node, reason]) => `The lines of node ${node} are missing: ${reason}`) }),
    (error) => ({ lines: [], gaps: [`The log cannot be reached: ${error.message}`] }));
  if (service !== byId("log-service").value) return;
  fill("log-gaps", gaps.map((gap) => element("p", "gap", gap)));
  const box = byId("logs");
  const follows = box.scrollHeight - box.scrollTop - box.clientHeight < 20;
  fill("logs", lines.length === 0 && gaps.length === 0 && span("muted", "No lines."), lines.map((line) =>
    element("div", "", span("muted", `${clock(line.wallClockMilliseconds)} ${line.slot}@${line.node} `), line.text)));
  if (follows) box.scrollTop = box.scrollHeight;
}

async function loadCluster() {
  try {
    cluster = await get("cluster");
    document.body.classList.remove("stale");
  } catch (error) {
    document.body.classList.add("stale");
    verdict("bad", "No answer", [{ message: error.message }]);
  }
  draw();
}

async function loadMeasurements() {
  const askedAt = Date.now();
  measured = await get("measurements");
  measuredAt = askedAt;
  draw();
}

// loadCluster shows a lost connection, so the other errors only go to the console.
async function repeat(load, milliseconds) {
  for (;;) {
    if (!document.hidden) await load().catch(console.warn);
    await new Promise((resolve) => setTimeout(resolve, milliseconds));
  }
}

byId("traffic-service").onchange = draw;
byId("log-service").onchange = loadLogs;
repeat(loadCluster, 1000);
repeat(loadMeasurements, 2500);
repeat(loadLogs, 2000);
