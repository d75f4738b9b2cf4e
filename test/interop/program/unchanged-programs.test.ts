/** `putnext run`: programs that know nothing of us say the same on a node as on this host, while their bytes pass through the node. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { findBrowser } from '../../../scripts/project/browsers.mjs'
import { ControlClient } from '../../../src/node/control/client.ts'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { isListening } from '../../../src/stack/host/socket-file.ts'
import { missing, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { CERTIFICATE, KEY } from '../../net/certificate.ts'
import { HANG_MS, until } from '../../support/until.ts'

const here = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const COMMAND = here('../../../dist/cli/main.js')
const PROGRAMS = here('programs')
const reason = [missing('shim'), existsSync(COMMAND) ? '' : 'dist is not built'].filter(Boolean).join(', ')

interface Said {
  readonly code: number | string | null
  readonly text: string
}

const execute = (program: string, words: readonly string[]): Promise<Said & { readonly errors: string }> =>
  new Promise(resolve => {
    const env = { ...process.env, CERTIFICATE, KEY }
    const options = { timeout: HANG_MS, killSignal: 'SIGKILL', env } as const
    execFile(program, words, options, (error, text, errors) =>
      resolve({ code: error?.code ?? 0, text, errors }),
    )
  })

const runAloud = (...words: string[]): ReturnType<typeof execute> => execute(process.execPath, words)

/** What it prints, and how it ends; warnings of libraries are no part of that. */
async function run(...words: string[]): Promise<Said> {
  const { code, text } = await runAloud(...words)
  return { code, text }
}

const ownNetwork = missing('namespaces', 'ip') === '' && findProgram(['unshare']) !== null

/** In a network that nobody else has, and that leads nowhere. */
async function runAlone(...words: string[]): Promise<Said> {
  const script = 'ip link set lo up && exec "$0" "$@"'
  const { code, text } = await execute('unshare', ['--net', 'sh', '-c', script, process.execPath, ...words])
  return { code, text }
}

const plainRuns = new Map<string, Promise<Said>>()

/** Without a node, and once. Programs listen on fixed ports, which others may have on this host. */
function runPlainly(program: string): Promise<Said> {
  if (!plainRuns.has(program)) plainRuns.set(program, (ownNetwork ? runAlone : run)(program))
  return plainRuns.get(program)!
}

const CONFIG = { version: 1, name: 'n1', hosts: { several: ['192.0.2.1', '127.0.0.1', '::1'] } }
const CHROMIUM = findBrowser('chrome')
const PAGE = '<p>not yet</p><script>document.querySelector("p").textContent = "at " + location.host</script>'

describe.skipIf(reason !== '')(titleWithSkipReason('putnext run', reason), () => {
  let directory: string
  let socket: string
  let node: ChildProcess
  let client: ControlClient

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-run-'))
    socket = join(directory, 'n1.sock')
    const file = join(directory, 'n1.json')
    writeFileSync(file, JSON.stringify(CONFIG))
    node = spawn(process.execPath, [COMMAND, 'node', 'run', file, '--control', socket], { stdio: 'ignore' })
    await until(() => isListening(socket), 'the node')
    client = new ControlClient(socket)
  })

  afterAll(async () => {
    const ended = once(node, 'exit')
    node.kill('SIGTERM')
    await ended
    rmSync(directory, { recursive: true, force: true })
  })

  const received = async (): Promise<number> => {
    const { tcp, udp } = (await client.counters()) as unknown as Record<string, Record<string, number>>
    return tcp!['segments-in']! + udp!['datagrams-in']!
  }

  it.each(readdirSync(PROGRAMS))('%s', async name => {
    const program = join(PROGRAMS, name)
    const before = await received()
    const [usual, onNode] = await Promise.all([
      runPlainly(program),
      run(COMMAND, 'run', socket, '--', process.execPath, program),
    ])
    expect(usual.code).toBe(0)
    expect(usual.text).not.toBe('')
    expect(onNode).toEqual(usual)
    expect(await received()).toBeGreaterThan(before + 1)
  })

  it.skipIf(findProgram(['curl']) === null)(
    titleWithSkipReason(
      'programs of any kind connect by SOCKS',
      findProgram(['curl']) === null ? 'no curl' : '',
    ),
    async () => {
      const serving = spawn(process.execPath, [COMMAND, 'serve', socket, directory, '--port', '8088'])
      await once(serving.stderr, 'data')
      const url = 'http://localhost:8088/n1.json'
      const got = await run(COMMAND, 'socks', socket, '--', 'curl', '-sS', url)
      expect(got).toEqual({ code: 0, text: JSON.stringify(CONFIG) })
      const refused = await run(COMMAND, 'socks', socket, '--', 'curl', '-s', 'http://localhost:9/')
      expect(refused.code).toBe(97)
      const many = ['--parallel', '--parallel-immediate', '--parallel-max', '40', '-sS', `${url}?[1-40]`]
      // A file for each: on one output, bodies that come in pieces are mixed.
      const files = ['-o', join(directory, 'got#1')]
      const { code, errors } = await runAloud(COMMAND, 'socks', socket, '--', 'curl', ...many, ...files)
      expect(code, errors).toBe(0)
      for (let i = 1; i <= 40; i++)
        expect(readFileSync(join(directory, `got${i}`), 'utf8'), errors).toBe(got.text)
      expect(errors).not.toMatch(/Warning/)
      serving.kill('SIGINT')
      await once(serving, 'exit')
    },
  )

  const noBrowser = CHROMIUM === null ? 'no chromium' : ownNetwork ? '' : 'no network namespace'
  it.skipIf(noBrowser !== '')(titleWithSkipReason('a browser connects by SOCKS', noBrowser), async () => {
    const serving = spawn(process.execPath, [COMMAND, 'serve', socket, directory, '--port', '8089'])
    await once(serving.stderr, 'data')
    writeFileSync(join(directory, 'page.html'), PAGE)
    const options = `--headless --no-sandbox --disable-gpu --disable-dev-shm-usage --user-data-dir=${directory}/profile`
    // Browsers ask nobody for their own host, unless they are told to.
    const proxy = '--proxy-server="socks5://$(basename "$ALL_PROXY")" --proxy-bypass-list="<-loopback>"'
    const script = `exec ${CHROMIUM} ${options} ${proxy} --dump-dom http://localhost:8089/page.html`
    const page = await runAlone(COMMAND, 'socks', socket, '--', 'sh', '-c', script)
    expect(page.text).toContain('<p>at localhost:8089</p>')
    serving.kill('SIGINT')
    await once(serving, 'exit')
  })

  it('the interfaces of this host are the links of the node', async () => {
    const text = 'process.stdout.write(Object.keys(os.networkInterfaces()).join())'
    expect(await run(COMMAND, 'run', socket, '--', process.execPath, '-e', text)).toEqual({
      code: 0,
      text: 'lo',
    })
  })

  it('a program stays on the node, or is warned', async () => {
    // On the kernel's loopback. The program has a server of its own at the second port.
    const helpers = [0, 1].map(() => createServer(each => each.end('helper')).listen(0, '127.0.0.1'))
    onTestFinished(() => {
      for (const helper of helpers) helper.close()
    })
    await Promise.all(helpers.map(helper => once(helper, 'listening')))
    const ports = helpers.map(helper => String((helper.address() as AddressInfo).port))
    const addOn = join(directory, 'other.node')
    copyFileSync(here('../../../build/putnext.node'), addOn)
    const words = [process.execPath, here('stays-on-node.mjs'), addOn, ...ports]
    const { text, errors } = await runAloud(COMMAND, 'run', socket, '--', ...words)
    expect(JSON.parse(text)).toEqual({
      threadsBeforeSockets: 0,
      worker: 'node',
      child: 'node',
      childThatOptsOut: 'ECONNREFUSED',
      helper: ['helper'],
      otherFamily: 'node',
      order: ['::1', '127.0.0.1', '192.0.2.1'],
      withoutRoute: 'ENETUNREACH',
      keptOfBurst: 2,
    })
    expect(errors).toMatch(/warning: the native add-on .*other\.node can open sockets/)
    expect(errors).toMatch(/warning: a command replaces NODE_OPTIONS/)
  })

  it.each([
    ['the command', ['readlink', '/proc/self/ns/net']],
    [
      'a child',
      [process.execPath, '-e', 'child_process.execSync("readlink /proc/self/ns/net", { stdio: "inherit" })'],
    ],
  ])("%s is in the machine's network only with --host-network", async (_, words) => {
    const own = `${readlinkSync('/proc/self/ns/net')}\n`
    const { text } = await run(COMMAND, 'run', socket, '--', ...words)
    expect(text).toMatch(/^net:/)
    expect(text).not.toBe(own)
    expect((await run(COMMAND, 'run', socket, '--host-network', '--', ...words)).text).toBe(own)
  })

  it('a child that finds no network is explained', async () => {
    // It tries only in a network of its own.
    const line = `[ $(readlink /proc/self/ns/net) != '${readlinkSync('/proc/self/ns/net')}' ] && : >/dev/tcp/10.9.9.9/9`
    const child = `child_process.spawn('bash', ['-c', ${JSON.stringify(line)}])`
    const said = await new Promise<string>(resolve => {
      const words = [COMMAND, 'run', socket, '--', process.execPath, '-e', child]
      execFile(process.execPath, words, (_, _out, text) => resolve(text))
    })
    expect(said).toMatch(/only Node.js programs go through the node.*--host-network/)
  })

  it("the exit code is the program's own", async () => {
    const { code } = await run(COMMAND, 'run', socket, '--', process.execPath, '-e', 'process.exit(7)')
    expect(code).toBe(7)
  })

  it('a node that is not there is named', async () => {
    const env = { ...process.env, PUTNEXT_PORT: join(directory, 'nobody.ipc') }
    const preload = `--import=${here('../../../dist/ipc/program/preload.js')}`
    const said = await new Promise<string>(resolve => {
      execFile(process.execPath, [preload, '-e', 'net.createServer().listen()'], { env }, (_, _out, text) =>
        resolve(text),
      )
    })
    expect(said).toMatch(/nobody\.ipc/)
    expect(said).toMatch(/hint/)
    expect(said).toMatch(/listen ENETDOWN/)
  })
})
