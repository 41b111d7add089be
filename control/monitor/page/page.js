// Asks for status.json once a second while the page is visible, and shows it. Texts of the node
// and of its peers reach the document only as text nodes, never as markup.
'use strict';

const EVERY_MS = 1000, PATIENCE_MS = 3000, HISTORY_MS = 60000, GAP_MS = 2500, DAY_S = 86400;
const $ = id => document.getElementById(id);

// ---- figures: each function gives [number, unit] ----

const NONE = ['–', ''];
const digits = v => v.toFixed(v >= 99.95 ? 0 : v >= 9.995 ? 1 : 2);
const count = v => v >= 999500 ? [digits(v / 1e6), 'M'] : v >= 99999.5 ? [digits(v / 1e3), 'k']
  : [Math.round(v).toLocaleString('en'), ''];
const time = us => !us ? NONE : us >= 999500 ? [digits(us / 1e6), 's']
  : us >= 999.5 ? [digits(us / 1e3), 'ms'] : [digits(us), 'µs'];
const percent = share => [(100 * share).toFixed(share >= 0.0005 && share < 0.0995 ? 1 : 0), '%'];
const bytes = v => v >= 9995e5 ? [digits(v / 1e9), 'GB'] : [digits(v / 1e6), 'MB'];
const span = s => s >= 2 * DAY_S ? [Math.floor(s / DAY_S), 'days'] : s >= 7200 ? [Math.floor(s / 3600), 'h']
  : s >= 120 ? [Math.floor(s / 60), 'min'] : [Math.floor(s), 's'];
const words = figure => figure.join(' ').trim();
const some = (n, noun) => `${words(count(n))} ${noun}${Math.round(n) === 1 ? '' : 's'}`;

// A call that began in the second before can fail in this one, so failures can outnumber calls.
const failing = c => c.failures_per_s ? Math.min(1, c.failures_per_s / c.per_s) : 0;
// Rounds down: 100 % means that no call failed.
const succeeded = c => c.per_s ? [String(Math.floor(1e4 * (1 - failing(c))) / 100), '%'] : NONE;
const tone = (v, warn, bad) => v > bad ? 'bad' : v > warn ? 'warn' : '';

// ---- elements ----

function make(name, classes, ...children) {
  const e = document.createElement(name);
  if (classes) e.className = classes;
  e.append(...children);
  return e;
}

const figure = ([number, unit]) => [number, unit && make('small', '', ' ' + unit)];
const state = (word, level) => make('span', 'state ' + level, word);
// A long name breaks between its words.
const named = (name, more) => [...String(name).split(/(?<=[._/])/).flatMap(part => [part, make('wbr')]), ' ', more ? make('small', '', more) : ''];

// Changes only the nodes that differ, so that a reader's selection of text survives.
function show(parent, nodes, keep = 0) {
  nodes.forEach((node, i) => {
    const old = parent.childNodes[keep + i];
    if (!old) parent.append(node);
    else if (old.isEqualNode(node)) return;
    else if (node.hasChildNodes() && old.cloneNode().isEqualNode(node.cloneNode())) show(old, [...node.childNodes]);
    else old.replaceWith(node);
  });
  while (parent.childNodes.length > keep + nodes.length) parent.lastChild.remove();
}

function bar(share) {
  const filled = make('i');
  filled.style.width = `${100 * share}%`;
  return make('span', 'bar', filled);
}

// columns: [heading, classes, row => content, row => tone]. Without rows, `empty` is shown.
function table(id, about, columns, rows, empty) {
  const cell = row => ([, classes, content, level]) => make('td', `${classes} ${level?.(row) ?? ''}`, ...content(row));
  const head = make('thead', '', make('tr', '', ...columns.map(([text, classes]) => make('th', classes, text))));
  const body = make('tbody', '', ...rows.map(row => make('tr', '', ...columns.map(cell(row)))));
  show($(id), [make('p', 'about', about), rows.length ? make('table', '', head, body) : make('p', 'empty', empty)], 1);
}

// ---- the last minute ----

let samples = [];

function svg(name, attributes) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
  return e;
}

// The scale begins at zero. The line is broken where the page did not ask, or got no answer.
function chart(value, peak) {
  const runs = [], now = samples.at(-1).at;
  samples.forEach((s, i) => {
    if (i === 0 || s.at - samples[i - 1].at > GAP_MS) runs.push([]);
    runs.at(-1).push([100 - 100 * (now - s.at) / HISTORY_MS, 100 - 90 * value(s) / (peak || 1)]);
  });
  const e = svg('svg', {viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': true});
  e.append(svg('path', {class: 'area', d: runs.map(r => `M${r[0][0]},100L${r.join('L')}V100z`).join('')}),
           svg('path', {class: 'curve', d: runs.map(r => `M${r[0]}L${r.join('L')}`).join('')}));
  return e;
}

function tile(id, now, level, about, value, scale) {
  const peak = Math.max(...samples.map(value));
  $(id).className = 'tile ' + level;
  show($(id), [make('p', 'figure', ...figure(now)),
               make('p', 'about', ...about.flatMap((text, i) => [i ? ' · ' : '', make('span', '', text)])),
               chart(value, peak), make('p', 'scale', 'peak ' + scale(peak))], 1);
}

// ---- the parts of the page ----

const sum = (rows, key) => rows.reduce((n, row) => n + row[key], 0);
const lacksWorker = s => s.director && !s.healthy_workers;  // the table of workers also has those that have gone
const certificateLeft = s => s.certificate.not_after_unix_s - s.sampled_unix_ms / 1000;

function showHeader(s) {
  const d = s.dataplane, left = certificateLeft(s);
  const facts = [
    ['Role', s.director ? 'director' : s.cluster ? 'member' : 'single node'],
    ['Up for', words(span(d.uptime_seconds))],
    ['Certificate', left > 0 ? words(span(left)) + ' left' : 'expired'],
    ['Port', `${s.port.device} · ${s.port.udp_port}`],
    ['Driver', s.port.driver],
    ['Memory', words(bytes(d.memory_bytes + s.control.memory_bytes))],
  ];
  $('node').textContent = s.node;
  $('version').textContent = s.version;
  show($('facts'), facts.map(([name, text]) => make('div', '', make('dt', '', name), make('dd', '', text))));
  showState(...!s.health.accepts ? ['Not accepting', 'warn'] : lacksWorker(s) ? ['No worker', 'bad'] : ['Serving', 'good']);
}

function showState(word, level) {
  $('state').textContent = word;
  $('state').className = 'state ' + level;
  document.title = `${$('node').textContent.trim() || 'rpcnet'} · ${word}`;
}

function showNotices(s) {
  const left = certificateLeft(s), waiting = s.configuration.waiting, lost = s.cluster?.unreachable;
  const notices = [
    [!s.health.accepts, 'warn', 'The node takes no new clients:', `${s.health.reason}.`],
    [s.health.accepts && s.port.state !== 'up', 'bad', `The port is ${s.port.state}.`, 'Run rpcnetctl port check.'],
    [s.health.accepts && lacksWorker(s), 'bad', 'This director has no worker.', 'Its calls wait or fail. Run rpcnetctl workers.'],
    [s.health.deleted_socket, 'bad', 'A socket was deleted:', `${s.health.deleted_socket}. Restart the node.`],
    [s.cluster?.unreached_at, 'bad', 'Other members do not reach this node', `at ${s.cluster?.unreached_at}, which it advertises.`],
    [lost, 'bad', `${lost?.id || 'A node'} does not answer`, `at ${lost?.addr}, which it advertises. It gossips from ${lost?.gossips_from}.`],
    [s.cluster?.partition === 'partitioned', 'bad', 'The cluster is partitioned.',
     `This node is on the ${s.cluster?.minority ? 'smaller' : 'larger'} side.`],
    [left < 21 * DAY_S, left < 3 * DAY_S ? 'bad' : 'warn',
     left > 0 ? `The certificate expires in ${words(span(left))}.` : 'The certificate has expired.',
     'Renew it, then run rpcnetctl reload.'],
    [s.restart_due, 'quiet', 'A restart is due.', 'The installed programs are newer than those that run.'],
    [waiting.length, 'quiet', 'Changed keys wait for a restart:', waiting.join(', ')],
  ];
  show($('notices'), notices.filter(([holds]) => holds)
    .map(([, level, what, more]) => make('p', 'notice ' + level, make('b', '', what), ' ' + more)));
}

// The node's own methods, such as the stream that each gateway keeps open, hold no place.
function running(s) {
  if (s.calls.places) return s.calls.places_used;
  if (s.director) return sum(s.workers, 'in_flight');
  const served = s.methods.filter(m => !m.name.startsWith('rpcnet.'));
  return Math.max(0, sum(served, 'in_flight') - sum(served, 'waiting'));
}

function showCalls(s) {
  const c = s.calls;
  if (samples.at(-1)?.at !== s.sampled_unix_ms) samples.push({at: s.sampled_unix_ms, ...c, running: running(s)});
  samples = samples.filter(h => h.at <= s.sampled_unix_ms && s.sampled_unix_ms - h.at <= HISTORY_MS);
  tile('rate', count(c.per_s), '', [`${words(count(sum(s.methods, 'calls')))} since the start`],
       h => h.per_s, v => words(count(v)));
  tile('errors', count(c.failures_per_s), tone(failing(c), 0.001, 0.01),
       c.per_s ? [`${words(succeeded(c))} OK`, `${words(count(c.declined_per_s))} declined`] : ['no calls'],
       h => h.failures_per_s, v => words(count(v)));
  tile('latency', time(c.p99_us), tone(c.p99_us, 1e4, Infinity),
       c.p99_us ? [`p50 ${words(time(c.p50_us))}`, `p99.9 ${words(time(c.p999_us))}`] : ['no unary calls'],
       h => h.p99_us, v => words(time(v)));
  tile('flight', count(c.in_flight), '', [`on ${some(sum(s.dataplane.lcores, 'connections'), 'connection')}`],
       h => h.in_flight, v => words(count(v)));
}

const CALL_COLUMNS = [
  ['Calls/s', '', r => figure(count(r.per_s))],
  ['OK', '', r => figure(succeeded(r)), r => tone(failing(r), 0.001, 0.01)],
  ['Declined/s', 'extra', r => figure(count(r.declined_per_s))],
  ['In flight', 'extra', r => figure(count(r.in_flight))],
  ['p50', 'extra', r => figure(time(r.p50_us))],
  ['p99', '', r => figure(time(r.p99_us)), r => r.kind === 'stream' ? '' : tone(r.p99_us, 1e4, Infinity)],
];
const byText = key => (a, b) => a[key].localeCompare(b[key], 'en', {numeric: true});

// Rows are sorted by totals or by names, which seldom change places while somebody reads.
function showMethods(s) {
  const called = s.methods.filter(m => m.calls || m.in_flight).sort((a, b) => b.calls - a.calls);
  const kind = m => ({unary: '', other: 'unknown names'})[m.kind] ?? m.kind;
  table('methods', `${called.length} with calls`, [['Method', 'text', m => named(m.name, kind(m))], ...CALL_COLUMNS],
        called, 'No call has arrived yet.');
}

// Most nodes never queue a call, and show none of this.
function showQueues(s) {
  const c = s.calls, queued = s.methods.filter(m => m.waiting || m.waited || m.refused).sort(byText('name'));
  $('queues').hidden = !queued.length;
  $('queue').hidden = !queued.length && !c.places;
  if ($('queue').hidden) return;
  const counted = v => words(count(v)), refusing = r => r.refused_per_s ? 'bad' : '';
  tile('waiting', count(c.waiting), c.waiting ? 'warn' : '', [`${counted(c.waited)} have waited`], h => h.waiting, counted);
  tile('wait', time(c.wait_us), '', ['of waits that ended'], h => h.wait_us, v => words(time(v)));
  tile('places', count(running(s)), '', [c.places ? `of ${counted(c.places)}` : s.director ? 'at the workers' : 'none declared'],
       h => h.running, counted);
  tile('refused', count(c.refused_per_s), refusing(c), [`${counted(c.refused)} since the start`], h => h.refused_per_s, counted);
  table('queues', 'Calls that wait for a place', [
    ['Method', 'text', m => named(m.name)],
    ['Waiting', '', m => figure(count(m.waiting))],
    ['Wait', '', m => figure(time(m.wait_us))],
    ['Refused/s', '', m => figure(count(m.refused_per_s)), refusing],
  ], queued, '');
}

function showWorkers(s) {
  $('workers').hidden = !s.director;
  if (!s.director) return;
  const ejected = s.workers.filter(w => w.ejected).length;
  const name = w => [w.name + ' ', w.ejected ? state('ejected', 'bad') : ''];
  table('workers', some(s.workers.length, 'worker') + (ejected ? `, ${ejected} ejected` : ''),
        [['Worker', 'text', name], ...CALL_COLUMNS], s.workers.sort(byText('name')), 'This director has no worker.');
}

function showLcores(s) {
  const busy = l => tone(l.busy_share, 0.8, 0.9);
  table('lcores', 'Share of the time', [
    ['Lcore', 'text', l => named(l.lcore, l.core >= 0 ? `core ${l.core}` : 'any core')],
    ['', 'text', l => [bar(l.busy_share)], busy],
    ['Busy', '', l => figure(percent(l.busy_share)), busy],
    ['Asleep', 'extra', l => figure(percent(l.sleep_share))],
    ['Core taken', '', l => figure(percent(l.wait_share)), l => tone(l.wait_share, 0.05, Infinity)],
  ], s.dataplane.lcores, `The data plane is ${s.dataplane.state}.`);
}

function showMembers({cluster}) {
  $('members').hidden = !cluster;
  if (!cluster) return;
  const levels = {failed: 'bad', suspect: 'warn', alive: 'good', left: 'quiet'};
  const rank = m => Object.keys(levels).indexOf(m.state);
  const about = m => [m.id === cluster.self ? 'this node' : m.tags.role, !m.id.endsWith(m.addr) && m.addr];
  table('members', `${some(cluster.alive, 'member')} alive`, [
    ['Member', 'text', m => named(m.id, about(m).filter(Boolean).join(' · '))],
    ['State', '', m => [state(m.state, levels[m.state])]],
    ['For', '', m => figure(span(m.since_seconds))],
  ], cluster.members.filter(m => !m.alias).sort((a, b) => rank(a) - rank(b) || byText('id')(a, b)), 'No member is known yet.');
}

// ---- asking ----

let timer, asking = false, answeredAt;

// why: what went wrong; nothing: the node has answered.
function showLost(why) {
  document.body.classList.toggle('lost', !!why);
  $('lost').hidden = !why;
  document.querySelector('main').hidden = !answeredAt;
  if (!why) return;
  const old = answeredAt ? ` The figures below are from ${answeredAt.toLocaleTimeString()}.` : '';
  $('lost-why').textContent = `${why}${old} This page keeps asking.`;
  showState('No answer', 'bad');
}

async function status() {
  try {
    const answer = await fetch('status.json', {cache: 'no-store', signal: AbortSignal.timeout(PATIENCE_MS)});
    if (answer.ok) return await answer.json();
    showLost(`The server gave the status ${answer.status}.`);
  } catch (error) {
    showLost(error.name === 'TimeoutError' ? `It was silent for ${PATIENCE_MS / 1000} s.` : 'The request failed.');
  }
}

async function ask() {
  clearTimeout(timer);
  if (document.hidden || asking) return;
  asking = true;
  const began = performance.now(), s = await status();
  asking = false;
  timer = setTimeout(ask, began + EVERY_MS - performance.now());
  if (!s) return;
  answeredAt = new Date();
  showLost();
  for (const part of [showHeader, showNotices, showCalls, showMethods, showQueues, showWorkers, showLcores, showMembers]) part(s);
  document.body.dataset.sampled = s.sampled_unix_ms;
}

document.addEventListener('visibilitychange', ask);
ask();
