/** Plants a marked secret in each place that takes one, and searches all that commands, ports and pages give out. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { COMMANDS, GROUPS } from '../../src/cli/commands.ts'
import { ROUTES } from '../../src/node/control-routes.ts'
import { certifiedKeyOf } from '../../src/trust/certificates/issue.ts'
import { runLine, type Said } from '../support/cli/run-line.ts'
import { freePort } from '../support/free-port.ts'
import { TestAuthority } from '../support/trust.ts'
import { until } from '../support/until.ts'

/** Secrets of files stay on their machine. Those that the centre hands out are in its store and its export. */
const [OF_FILE, OF_CENTRE] = ['MARKEDinFile0123456789', 'MARKEDatCentre0123456789']
const MARK = /.{0,80}(?:MARKED|PRIVATE KEY).{0,20}/

const folder = mkdtempSync(join(tmpdir(), 'putnext-secrets-'))
const at = (name: string): string => join(folder, name)
const env = { PUTNEXT_STATE_DIR: folder, PUTNEXT_TICKET_DIR: 'none', PUTNEXT_CENTRE: 'c1' }
const stop = new AbortController()
const running: Promise<Said>[] = []
const leaks: string[] = []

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
  search(line, said.stdout + said.stderr)
  return said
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

async function startNodes(): Promise<{ pagePort: number }> {
  const ca = new TestAuthority()
  const [port, pagePort] = [await freePort(), await freePort()]
  const signer = certifiedKeyOf(ca.authority)
  const own = ca.config('n1', { names: ['127.0.0.1'] })
  const modules = [{ integrity: { secret: OF_FILE } }]
  const wire = (address: string) => ({ name: 'w', driver: 'wire', wire: 'w', addresses: [address], modules })
  mkdirSync(at('ca'))
  writeFileSync(at('shop.mjs'), 'export default { start: () => ({}) }')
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
      ...{ centre: `127.0.0.1:${port}`, trust: { ...own, certificate: own.certificate + own.key } },
      links: [wire('10.0.0.2/24'), { name: 'wg', driver: 'wireguard', file: 'wg.conf' }],
      autopush: { tun: modules },
      services: {
        authority: { directory: 'ca', certificate: signer.chain, key: signer.key },
        view: { port: pagePort, ticket: OF_FILE },
        own: { shop: { module: './shop.mjs', password: OF_FILE, db: { apiKey: OF_FILE } } },
      },
    },
  }
  for (const [name, file] of Object.entries(files)) {
    writeFileSync(at(`${name}.yaml`), JSON.stringify({ version: 1, name, arena: { size: '8MiB' }, ...file }))
    await runAll(`node run @${name}.yaml --dry-run`)
    running.push(run(`node run @${name}.yaml`, { signal: stop.signal }))
    await until(async () => (await run(`node status ${name}`)).code === 0)
  }
  await runAll('centre status --nodes 1 --wait 100s')
  return { pagePort }
}

async function searchNodes(): Promise<void> {
  for (const node of ['c1', 'n1']) {
    await run(`plumb ${node} set w integrity secret=${OF_FILE}`)
    await runAll(`node status ${node} --events`, `plumb ${node}`)
    for (const { method, path } of ROUTES)
      if (method === 'GET') search(path, await get(at(`${node}.sock`), path))
    search('services', await get(at(`${node}.sock`), '/status?only=services'))
  }
  await runAll('wg show n1', 'ca list --node n1', 'audit show @audit')
}

async function searchCentre(): Promise<void> {
  const values = `services.own.shop.token=${OF_CENTRE} autopush.tap=[{"integrity":{"secret":"${OF_CENTRE}"}}]`
  await runAll(`config set n1 ${values} --dry-run`, `config set n1 ${values} --wait`)
  await runAll(`config set role=web services.view.ticket=${OF_CENTRE}`)
  await runAll('config get n1', 'config get n1 services.view.ticket', 'config get role=web', 'config why n1')
  await runAll('config diff n1', 'config diff n1 role=web', 'config diff --since 0', 'config groups')
  await runAll('config history', 'config history --change 1', 'config proposals', 'config undo --dry-run')
  await runAll('centre status', 'centre nodes', 'upgrade status')
  // The centre can still check a file without its secrets.
  expect((await run('config set n1 services.echo.port=7443')).stderr).toContain('port 7443 is')
  const exported = await runLine({ commands: COMMANDS, groups: GROUPS }, 'config export', { env })
  expect(exported.stdout).toContain(OF_CENTRE)
}

async function searchLab(): Promise<void> {
  const nodes = { ca: { services: { authority: true } }, n1: {} }
  const links = [{ endpoints: ['ca', 'n1'], modules: [{ integrity: { secret: OF_FILE } }] }]
  const lab = { version: 1, name: 'shop', mode: 'sim', ethernet: true, trust: true, nodes, links }
  writeFileSync(at('lab.yaml'), JSON.stringify(lab))
  await runAll('lab up @lab.yaml --dry-run', 'lab draw @lab.yaml')
  expect(await run('lab record @lab.yaml --seconds 1 -o @lab.jsonl')).toMatchObject({ code: 0 })
  search('the recording', readFileSync(at('lab.jsonl'), 'latin1'))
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
  stop.abort()
  await Promise.all(running)
  for (const [name, mark] of [
    ['data', /MARKEDinFile|PRIVATE KEY/],
    ['audit', MARK],
  ] as const)
    for (const file of readdirSync(at(name), { recursive: true, encoding: 'utf8' }))
      if (statSync(join(at(name), file)).isFile())
        search(file, readFileSync(join(at(name), file), 'latin1'), mark)
  expect(leaks).toEqual([])
}, 120_000)
