/** Plants a marked secret in each place that takes one, and searches all that commands, ports and pages give out. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { request } from 'node:http'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, expect, it } from 'vitest'
import { certifiedKeyOf } from '../../src/distributed/trust/certificates/issue.ts'
import { COMMANDS, GROUPS } from '../../src/entry/commands.ts'
import { FEATURES } from '../../src/entry/features.ts'
import type { TreePath } from '../../src/features/centre/service/config/tree.ts'
import { controlRoutes } from '../../src/node/control/routes.ts'
import { optionsWith } from '../../src/node/services/option-effects.ts'
import { tryShim } from '../../src/stack/host/shim.ts'
import { ROOT } from '../project/tree.ts'
import { runLine, type Said } from '../support/cli/run-line.ts'
import { freePort } from '../support/free-port.ts'
import { MAIN } from '../support/kept-process.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

/** Secrets of files stay on their machine. Those that the centre hands out are in its store and its export. */
const [OF_FILE, OF_CENTRE] = ['MARKEDinFile0123456789', 'MARKEDatCentre0123456789']
const NUMBER = 918_273_645_546_372
const CODE = 'c0dec0de-c0dec0de-c0dec0de-c0dec0de'
const MARK = new RegExp(`.{0,80}(?:MARKED|PRIVATE KEY|${NUMBER}|${CODE}).{0,20}`)

const DRIVER = `import { defineDriver } from 'putnext/driver'
  import { freemsg } from 'putnext/streams'
  export default defineDriver({ name: 'modem', open: () => null, send: mp => freemsg(mp),
    settings: options => ({ password: options.value('password') }) })`

const PROTOCOL = `import { defineProtocol } from 'putnext/transport'
  export default defineProtocol({ name: 'hello', over: { ip: 253 }, start: () => ({ input() {} }),
    options: options => ({ password: options.text('password') }) })`

/** Commands that do not run here, by their name or their group's. */
const NOT_RUN = {
  'load no node or lab file, and ask no node for its options': [
    ...['course', 'module', 'rpcgen', 'tcp script', 'journal', 'bench', 'completion', 'mapreduce-filter'],
    ...['ca init', 'ca issue', 'kv init', 'wg pubkey', 'upgrade pack', 'lab new', 'lab prune', 'boot image'],
  ],
  'print secrets, as they are asked to': ['wg genkey', 'wg genpsk', 'ca code', 'config export'],
  'pass on the packets, files or output of others': [
    ...['capture', 'inject', 'ping', 'nc', 'curl', 'serve', 'iperf', 'run', 'socks', 'rpc', 'fs', 'job'],
    ...['mapreduce', 'tls explain', 'exec', 'lab exec', 'lab ping'],
  ],
  "show and change a store's data, as its permissions allow": [
    ...['kv', 'lease', 'name', 'txn', 'group', 'cluster', 'service'],
  ],
  'show the state of a service that has no secret option': ['election', 'farm', 'boot leases'],
  'need a lab in namespaces, and show the status and log of its nodes, which are searched here': [
    ...['lab down', 'lab status', 'lab logs', 'lab fault'],
  ],
  'name nodes, packages and outcomes only': [
    ...['upgrade start', 'upgrade stop', 'upgrade undo', 'upgrade approve', 'upgrade remove', 'sim'],
    ...['config approve', 'config reject', 'config restart', 'centre forget', 'ca revoke', 'node stop'],
  ],
  'gives a debugger the whole process': ['node inspect'],
  'take a password or code, not an option': ['login', 'logout', 'whoami', 'user', 'node boot'],
  'examines this machine; its questions to nodes are routes that are searched here': ['doctor'],
}

const folder = mkdtempSync(join(tmpdir(), 'putnext-secrets-'))
const at = (name: string): string => join(folder, name)
const env = { PUTNEXT_STATE_DIR: folder, PUTNEXT_TICKET_DIR: 'none', PUTNEXT_CENTRE: 'c1' }
const stop = new AbortController()
const running: Promise<unknown>[] = []
const leaks: string[] = []
const linesRun: string[] = []
/** The options in which a node file has the mark. */
const planted: TreePath[] = []

afterAll(async () => {
  stop.abort()
  await Promise.all(running)
  rmSync(folder, { recursive: true })
})

function search(place: string, text: string, mark = MARK): void {
  const found = mark.exec(text)
  if (found !== null) leaks.push(`${place}: ${found[0]}`)
}

async function run(line: string, more: object = {}): Promise<Said> {
  const program = { commands: COMMANDS, groups: GROUPS }
  const said = await runLine(program, line.replaceAll('@', `${folder}/`), { env, ...more })
  linesRun.push(line)
  search(line, said.stdout + said.stderr)
  return said
}

/** As {@link run}, in a process of its own. */
function runApart(line: string): { pid: number; ended: Promise<void> } {
  const words = line.replaceAll('@', `${folder}/`).split(' ')
  const child = spawn(process.execPath, [MAIN, ...words], { cwd: folder, env })
  stop.signal.addEventListener('abort', () => child.kill())
  linesRun.push(line)
  const said = Promise.all([text(child.stdout), text(child.stderr)])
  return { pid: child.pid!, ended: said.then(texts => search(line, texts.join())) }
}

/** Runs commands for people and for programs. One that fails would hide nothing by printing nothing. */
async function runAll(...lines: string[]): Promise<void> {
  for (const line of lines.flatMap(one => [`${one} --verbose`, `${one} --json`])) {
    const { code, stderr } = await run(line)
    expect([0, 3], `${line}: ${stderr}`).toContain(code)
  }
}

/** @returns the first bytes of the answer, since some never end */
const get = (socketPath: string, path: string): Promise<string> =>
  new Promise((resolve, reject) => {
    request({ socketPath, path }, response => {
      let text = ''
      const endless = path.startsWith('/watch')
      response.on('data', chunk => {
        text += chunk
        if (endless) response.destroy()
      })
      response.on('error', () => {}).on('close', () => resolve(text))
    })
      .on('error', reject)
      .end()
  })

function markedPaths(value: unknown, path: TreePath = []): TreePath[] {
  if (typeof value !== 'object' || value === null) return value === OF_FILE ? [path] : []
  return Object.entries(value).flatMap(([key, one]) => markedPaths(one, [...path, key]))
}

async function startNodes(): Promise<{ pagePort: number }> {
  const ca = new TestAuthority()
  const [port, pagePort] = [await freePort(), await freePort()]
  const signer = certifiedKeyOf(ca.authority)
  const own = ca.config('n1', { names: ['127.0.0.1'] })
  const modules = [{ integrity: { secret: OF_FILE } }]
  const wire = (address: string) => ({ name: 'w', driver: 'wire', wire: 'w', addresses: [address], modules })
  const command = ['true', '-P', OF_FILE]
  const db = { apiKey: OF_FILE, password: NUMBER, url: `postgres://shop:${OF_FILE}@db/shop` }
  mkdirSync(at('ca'))
  writeFileSync(at('app.mjs'), '')
  writeFileSync(at('root.crt'), own.root)
  writeFileSync(at('shop.mjs'), 'export default { start: () => ({}) }')
  writeFileSync(at('modem.mjs'), DRIVER)
  writeFileSync(at('hello.mjs'), PROTOCOL)
  mkdirSync(at('node_modules'))
  symlinkSync(ROOT, at('node_modules/putnext'))
  writeFileSync(at('wg.conf'), `[Interface]\nPrivateKey = ${`A${OF_FILE}`.padEnd(43, 'A')}=\n`, {
    mode: 0o600,
  })
  const files = {
    c1: {
      ...{ trust: ca.config('c1', { names: ['127.0.0.1'] }), audit: { directory: 'audit' } },
      links: [wire('10.0.0.1/24')],
      services: { store: { directory: 'data' }, centre: { port, kernel: true, leaseMs: 600_000 } },
    },
    n1: {
      ...{
        centre: `127.0.0.1:${port}`,
        trust: { ...own, certificate: own.certificate + own.key, allow: { console: ['node:*'] } },
      },
      links: [
        wire('10.0.0.2/24'),
        { name: 'wg', driver: 'wireguard', file: 'wg.conf' },
        { name: 'modem', driver: { './modem.mjs': { password: OF_FILE } } },
      ],
      ...{ autopush: { tun: modules }, power: { on: command, off: command, state: command } },
      ...{ modules: ['./hello.mjs'], protocols: { hello: { password: OF_FILE } } },
      audit: { directory: 'n1-audit' },
      services: {
        authority: { directory: 'ca', certificate: signer.chain, key: signer.key },
        view: { port: pagePort, ticket: OF_FILE },
        own: { shop: { module: './shop.mjs', password: OF_FILE, db } },
        console: { terminals: { bmc: { command } } },
      },
    },
    app: { services: { app: { module: './app.mjs', args: [OF_FILE] } } },
  }
  for (const [name, file] of Object.entries(files)) {
    writeFileSync(at(`${name}.yaml`), JSON.stringify({ version: 1, name, arena: { size: '8MiB' }, ...file }))
    planted.push(...markedPaths(file))
    await runAll(`node run @${name}.yaml --dry-run`)
    // A program takes over the sockets of its process.
    const line = `node run @${name}.yaml`
    running.push(name === 'app' ? runApart(line).ended : run(line, { signal: stop.signal }))
    await until(async () => (await run(`node status ${name}`)).code === 0)
  }
  await runAll('centre status --nodes 1 --wait 100s')
  return { pagePort }
}

async function searchNodes(): Promise<void> {
  for (const node of ['c1', 'n1']) {
    await run(`plumb ${node} set w integrity secret=${OF_FILE}`)
    await runAll(`node status ${node} --events`, `plumb ${node}`)
    for (const { method, path } of controlRoutes(FEATURES))
      if (method === 'GET') search(path, await get(at(`${node}.sock`), path))
    search('services', await get(at(`${node}.sock`), '/status?only=services'))
  }
  await runAll(
    'node status app --events',
    'wg show n1',
    'ca list --node n1',
    'audit show @audit',
    'audit head c1',
    'filter n1',
    'route n1',
    'connections n1 --seconds 0.2',
  )
  await runAll(
    'audit verify @audit --root @root.crt',
    'ca show @root.crt',
    'copies n1 --count 1',
    'node power @n1.yaml state',
  )
  await runAll('console n1 list', 'console n1 log', 'console n1 plumbing')
  // Its transcript goes to the audit log's folder. Only the shim has terminals.
  expect((await run('console n1 bmc')).code === 0).toBe(tryShim()?.terminalRaw !== undefined)
}

async function searchCentre(): Promise<void> {
  const values = `services.own.shop.token=${OF_CENTRE} autopush.tap=[{"integrity":{"secret":"${OF_CENTRE}"}}]`
  await runAll(`config set n1 ${values} --dry-run`, `config set n1 ${values} --wait`)
  await runAll(`config set role=web services.view.ticket=${OF_CENTRE}`)
  await runAll(`config set n1 power.on=[test,${OF_CENTRE}]`, 'node power n1 on')
  await runAll('config unset n1 power.on --dry-run', 'config local n1 power --dry-run')
  await runAll(
    'config label n1 role=web --dry-run',
    'config own-labels --dry-run',
    'config group web --select role=web --dry-run',
  )
  await runAll('config get n1', 'config get n1 services.view.ticket', 'config get role=web', 'config why n1')
  await runAll('config diff n1', 'config diff n1 role=web', 'config diff --since 0', 'config groups')
  await runAll('config history', 'config history --change 1', 'config proposals', 'config undo --dry-run')
  await runAll('centre status', 'centre nodes', 'upgrade status', 'upgrade history')
  // The centre can still check a file without its secrets.
  expect((await run('config set n1 services.echo.port=7443')).stderr).toContain('port 7443 is')
  const exported = await runLine({ commands: COMMANDS, groups: GROUPS }, 'config export', { env })
  expect(exported.stdout).toContain(OF_CENTRE)
  writeFileSync(at('site.yaml'), exported.stdout.replaceAll(OF_CENTRE, `${OF_CENTRE}b`))
  await runAll('config apply @site.yaml --dry-run')
}

async function searchLab(): Promise<void> {
  const nodes = { ca: { services: { authority: true } }, n1: {} }
  const links = [{ endpoints: ['ca', 'n1'], modules: [{ integrity: { secret: OF_FILE } }] }]
  const lab = { version: 1, name: 'shop', mode: 'sim', ethernet: true, trust: true, nodes, links }
  writeFileSync(at('lab.yaml'), JSON.stringify(lab))
  await runAll('lab up @lab.yaml --dry-run', 'lab draw @lab.yaml')
  expect(await run('lab record @lab.yaml --seconds 1 -o @lab.jsonl')).toMatchObject({ code: 0 })
  search('the recording', readFileSync(at('lab.jsonl'), 'latin1'))
  writeFileSync(at('sweep.yaml'), JSON.stringify({ ...lab, events: [{ 'at 0s': 'ping ca n1 for=1s' }] }))
  expect(await run('lab sweep @sweep.yaml --seeds 1 -o @sweep')).toMatchObject({ code: 0 })
  for (const name of readdirSync(at('sweep'))) search(name, readFileSync(at(`sweep/${name}`), 'latin1'))
}

/** The opener is a script that records its argument. */
async function searchBrowser(): Promise<void> {
  writeFileSync(at('xdg-open'), `#!/bin/sh\necho "$1" > ${at('argument')}\n`, { mode: 0o755 })
  writeFileSync(at('argument'), '')
  const end = new AbortController()
  const desktop = { ...env, DISPLAY: ':0', PATH: folder }
  const viewing = run('view @lab.jsonl --ticket', { env: desktop, tty: true, signal: end.signal })
  await until(() => statSync(at('argument')).size > 0).catch(() => end.abort())
  const argument = readFileSync(at('argument'), 'utf8').trim()
  search('the browser', argument, /ticket=.*/)
  const [page, { mode }] = [readFileSync(argument, 'utf8'), statSync(argument)]
  end.abort()
  expect(page).toContain(/http\S+ticket=[\w-]+/.exec((await viewing).stdout)![0])
  expect(mode & 0o77).toBe(0)
  expect(() => statSync(argument)).toThrow('ENOENT')
}

/** A silent server keeps the command waiting, while its arguments are read as `ps` reads them. */
async function searchJoin(): Promise<void> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const authority = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const { pid, ended } = runApart(
    `node join ${authority} --root ${'0'.repeat(64)} --code ${CODE} --output @new`,
  )
  const [socket] = await Promise.race([once(server, 'connection'), ended.then(() => [])])
  search('the arguments', readFileSync(`/proc/${pid}/cmdline`, 'latin1'))
  server.close()
  socket.destroy()
  await ended
}

function expectNothingLeftOut(): void {
  const excused = Object.values(NOT_RUN).flat()
  const begins = (line: string, words: string): boolean => `${line} `.startsWith(`${words} `)
  const names = COMMANDS.map(({ name }) => name)
  const notRun = names.filter(name => !linesRun.some(line => begins(line, name)))
  expect(notRun.filter(name => !excused.some(words => begins(name, words)))).toEqual([])
  expect(excused.filter(words => !notRun.some(name => begins(name, words)))).toEqual([])
  const isPlanted = (key: TreePath) =>
    planted.some(path => key.every((word, at) => word === '*' || word === path[at]))
  expect(optionsWith(FEATURES, 'secret', 'commands', 'foreign').filter(key => !isPlanted(key))).toEqual([])
}

it('no output shows a secret', async () => {
  const { pagePort } = await startNodes()
  await searchCentre()
  await searchNodes()
  for (const path of ['api/lab', 'api/now', 'api/rows', 'api/plumbing?q={"node":"n1"}']) {
    const page = await fetch(`http://127.0.0.1:${pagePort}/${path}`, {
      headers: { authorization: `Bearer ${OF_FILE}` },
    })
    expect(page.status).toBe(200)
    search(path, await page.text())
  }
  await searchLab()
  await searchBrowser()
  await searchJoin()
  stop.abort()
  await Promise.all(running)
  for (const [name, mark] of [
    ['data', new RegExp(`MARKEDinFile|PRIVATE KEY|${NUMBER}`)],
    ['audit', MARK],
    ['n1-audit', MARK],
  ] as const)
    for (const file of readdirSync(at(name), { recursive: true, encoding: 'utf8' }))
      if (statSync(join(at(name), file)).isFile())
        search(file, readFileSync(join(at(name), file), 'latin1'), mark)
  expect(leaks).toEqual([])
  expectNothingLeftOut()
})
