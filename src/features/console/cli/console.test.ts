// @module-tag long
/** People use the consoles of real nodes: shells on real pseudo-terminals, and a serial line of socat. */

import { execFile, spawn, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runLine, type Said } from '../../../../test/support/cli/run-line.ts'
import { Typist } from '../../../../test/support/cli/typist.ts'
import { freePort } from '../../../../test/support/free-port.ts'
import { TestAuthority } from '../../../../test/support/trust.ts'
import { until } from '../../../../test/support/until.ts'
import type { AuditEntry } from '../../../distributed/trust/audit/entry.ts'
import type { CertifiedKey } from '../../../distributed/trust/credentials.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { checkNodeConfig } from '../../../entry/node.ts'
import { statFields } from '../../../stack/host/process/processes.ts'
import { tryShim } from '../../../stack/host/shim.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'

const directory = mkdtempSync(join(tmpdir(), 'putnext-console-'))
const at = (...names: string[]): string => join(directory, ...names)
const ca = new TestAuthority()
const has = (program: string): boolean => spawnSync('sh', ['-c', `command -v ${program}`]).status === 0
const isAlive = (pid: number): boolean => (statFields(pid)?.[0] ?? 'Z') !== 'Z'
const SHELL = ['env', 'PS1=ready> ', 'bash', '--norc', '--noediting']

const envOf = (person: string) => ({ PUTNEXT_STATE_DIR: directory, PUTNEXT_TICKET_DIR: at(person) })
const as = (person: string, line: string | string[], stdin = '', signal = new AbortController().signal) =>
  runLine({ commands: COMMANDS, groups: GROUPS }, line, { env: envOf(person), stdin, signal })
const refused = (text: string) => ({ code: 77, stderr: expect.stringContaining(text) })

async function joins(person: string, words: string, first = 'ready> '): Promise<Typist> {
  const typist = new Typist(`console ${words}`, envOf(person))
  onTestFinished(async () => void (await typist.interrupt()))
  await typist.sees(first)
  return typist
}

function ticket(person: string, groups: string[], issuer = ca): CertifiedKey {
  const issued = issuer.issue(`person:${person}`, { groups })
  mkdirSync(at(person))
  writeFileSync(at(person, 'ticket.pem'), issued.key + issued.chain, { mode: 0o600 })
  writeFileSync(at(person, 'root.crt'), issuer.roots)
  return issued
}

async function startNode(name: string, file: object): Promise<() => Promise<Said>> {
  const stop = new AbortController()
  writeFileSync(at(`${name}.yaml`), JSON.stringify({ version: 1, name, arena: { size: '16MiB' }, ...file }))
  const ended = as('local', `node run ${at(`${name}.yaml`)}`, '', stop.signal)
  const failed = ended.then(({ stderr }) => stop.signal.aborted || Promise.reject(new Error(stderr)))
  await Promise.race([failed, until(async () => (await as('local', `node status ${name}`)).code === 0)])
  return () => {
    stop.abort()
    return ended
  }
}

const entries = (name: string): AuditEntry[] =>
  readFileSync(at('audit', 'audit-000000000001.jsonl'), 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line): AuditEntry => JSON.parse(line))
    .filter(({ detail }) => detail?.['console'] === name || detail?.['file'] === name)

afterAll(() => rmSync(directory, { recursive: true }))

it('a console refuses wrong options', () => {
  const check = (console: unknown) => () => checkNodeConfig({ version: 1, name: 'n', services: { console } })
  expect(check({ from: ['everybody'] })).toThrow('must be an address')
  expect(check({ from: [], terminals: { log: { device: 'x' } } })).toThrow('are taken')
  expect(check({ from: [], terminals: { a: { device: 'x', command: ['y'] } } })).toThrow('must be {device')
  expect(check({ from: [], terminals: { a: { device: 'x', speed: 9601 } } })).toThrow('9600')
})

describe.skipIf(tryShim()?.terminalRaw === undefined)(
  titleWithSkipReason('with the native shim', tryShim()?.terminalRaw === undefined ? 'no native addon' : ''),
  () => {
    const CRASHED = '20200101T000000.000Z-000000-shell.cast'
    const stops: (() => Promise<Said>)[] = []
    /** The address of the node that has no trust, and listens on the kernel's sockets. */
    let plain = ''

    beforeAll(async () => {
      for (const person of ['alice', 'bob']) ticket(person, ['admins'])
      mkdirSync(at('audit', 'consoles'), { recursive: true })
      writeFileSync(at('audit', 'consoles', `${CRASHED}.open`), 'half')
      writeFileSync(at('revoked'), ca.revoke(ca.issue('person:gone')))
      const terminals = {
        serial: { device: 'line', speed: 9600 },
        calculator: { command: ['sed', '-u', 's/x/42/'] },
      }
      const port = await freePort()
      plain = `127.0.0.1:${port}`
      stops.push(
        await startNode('n1', {
          trust: { ...ca.config('n1'), revoked: 'revoked', allow: { console: ['group:admins', 'anyone'] } },
          audit: { directory: 'audit' },
          services: { console: { shell: SHELL, terminals } },
        }),
        await startNode('n2', {
          services: { console: { shell: SHELL, from: ['127.0.0.1'], kernel: true, port } },
        }),
      )
    })
    afterAll(async () => {
      for (const stop of stops) expect((await stop()).stderr).not.toMatch(/leak|error/)
    })

    it('runs commands and piped scripts, with both outputs and the exit code', async () => {
      const script = 'echo "$PUTNEXT_NODE $0"; echo bad >/dev/stderr; exit 7'
      expect(await as('alice', ['console', 'n1', '--', 'sh', '-c', script, '$(x) y'])).toMatchObject({
        ...{ code: 7, stdout: 'n1 $(x) y\n', stderr: 'bad\n' },
      })
      expect(await as('local', `console ${plain}`, 'echo $((6*7))\nexit 3\n')).toMatchObject({
        code: 3,
        stdout: '42\n',
      })
      expect(await as('local', 'console n1 -- nowhere')).toMatchObject({
        code: 127,
        stderr: 'nowhere: not found\n',
      })
      const large = 'é0123456789\n'.repeat(40_000)
      expect((await as('alice', 'console n1 -- cat', large)).bytes.equals(Buffer.from(large))).toBe(true)
      expect(await as('alice', 'console n1 -- true', large)).toMatchObject({ code: 0, stderr: '' })
      const { stdout, code } = await as('alice', [
        'console',
        'n1',
        '-t',
        '--',
        'sh',
        '-c',
        'seq 5000; tty; exit 4',
      ])
      expect([code, stdout]).toEqual([4, expect.stringMatching(/^1\r\n.*\n5000\r\n\/dev\/pts\/\d+\r\n$/s)])
    })

    it('a command ends when its client leaves', async () => {
      writeFileSync(at('waits.sh'), 'sleep 600 & echo $! started; wait')
      const alice = await joins('alice', 'n1 -- sh waits.sh', 'started')
      expect(await alice.interrupt()).toBe(130)
      await until(() => !isAlive(Number.parseInt(alice.shown, 10)))
    })

    it('a shell has a window size, job control and Ctrl-C', async () => {
      const alice = await joins('alice', 'n1 shell:jobs')
      await alice.types('stty size\r', '30 100')
      alice.resize(90, 20)
      await alice.types('stty size\r', '20 90')
      await alice.types('sed -u s/a/b/\raaa\r', 'baa')
      await alice.types('\x1a', 'Stopped')
      await alice.types('fg\rxax\r', 'xbx')
      await alice.types('\x03', 'ready> ')
      await alice.types('exit $?\r')
      expect(await alice.exitCode).toBe(130)
    })

    it('people share a shell, see each other, and leave it running; the audit log has all but the password', async () => {
      const alice = await joins('alice', 'n1')
      await alice.types('kept=$((6*7)); printf "\\e[6n"; echo before $kept\r', 'before 42')
      const bob = await joins('bob', 'n1 --watch', 'with alice')
      await bob.sees('before 42')
      expect(bob.shown).not.toContain('\x1b[6n')
      await alice.sees('bob (watching) joined')
      expect((await as('bob', 'console n1 list')).stdout).toMatch(
        /shell +shell +\S+Z +alice, bob \(watching\)/,
      )
      await alice.types('read -sp "pass"word: secret; echo got $' + '{#secret}\r', 'password:')
      await alice.types('hunter2\r', 'got 7')
      await bob.sees('got 7')
      expect(await alice.leaves()).toBe(0)
      await bob.sees('alice left')
      await bob.leaves()

      await until(() => entries('shell').some(({ action }) => action === 'console.transcript'))
      const recorded = entries('shell')
      expect(recorded.map(({ by, action }) => `${by} ${action}`)).toEqual([
        ...['person:alice console.join', 'person:bob console.join'],
        ...['person:alice console.leave', 'person:bob console.leave', 'node:n1 console.transcript'],
      ])
      const { file, sha256 } = recorded.at(-1)!.detail as { file: string; sha256: string }
      const path = at('audit', 'consoles', file)
      await until(() => existsSync(path))
      const cast = readFileSync(path, 'utf8')
      expect(createHash('sha256').update(cast).digest('hex')).toBe(sha256)
      expect(JSON.parse(cast.split('\n')[0]!)).toMatchObject({ version: 2, width: 100, height: 30 })
      expect(cast).not.toContain('hunter2')

      const later = await joins('bob', 'n1')
      await later.types('exit $kept\r')
      expect(await later.exitCode).toBe(42)
    })

    it.skipIf(!has('asciinema'))(
      titleWithSkipReason('asciinema plays a transcript', !has('asciinema') ? 'no asciinema' : ''),
      async () => {
        const folder = at('audit', 'consoles')
        const known = readdirSync(folder).map(name => name.replace('.open', ''))
        await as('alice', 'console n1 -t -- echo größe')
        const isNew = (name: string): boolean => name.endsWith('.cast') && !known.includes(name)
        await until(() => readdirSync(folder).some(isNew))
        const command = `asciinema cat ${join(folder, readdirSync(folder).find(isNew)!)}`
        // It needs a terminal of its own, which a console can give it.
        expect(
          (await as('local', `console ${plain} -t -- env HOME=${directory} ${command}`)).stdout,
        ).toContain('größe')
      },
    )

    it('seals the transcript that a crash has left open', () => {
      const sha256 = createHash('sha256').update('half').digest('hex')
      expect(entries(CRASHED)).toMatchObject([{ detail: { incomplete: true, bytes: 4, sha256 } }])
    })

    it('a viewer that stops reading holds up nobody', async () => {
      const first = await joins('alice', 'n1 shell:flood')
      const slow = await joins('bob', 'n1 shell:flood --watch')
      slow.screen.pause()
      // The buffers on the way take some megabytes.
      await first.types('head -c 5000000 /dev/zero | tr -c x x; echo $((6*7))nd\r', '42nd')
      expect(first.shownBytes).toBeGreaterThan(5_000_000)
      slow.screen.resume()
      await slow.sees('bytes were skipped')
      await slow.sees('42nd')
    })

    it('ends a session that it cannot record', async () => {
      const folder = at('audit', 'consoles')
      await until(() => !readdirSync(folder).some(name => name.endsWith('.open')))
      renameSync(folder, at('away'))
      onTestFinished(() => renameSync(at('away'), folder))
      expect((await as('alice', 'console n1 -- sleep 600')).stderr).toContain('cannot be written')
      expect((await as('alice', 'console n1 -t -- sleep 600')).stderr).toContain('cannot be written')
    })

    it('shows the log and the plumbing', async () => {
      expect((await as('alice', 'console n1 log')).stdout).toMatch(/Z info node.started: n1/)
      const follower = await joins('alice', 'n1 log --follow', 'node.started')
      expect((await as('bob', 'console n1 calculator', 'x\r')).code).toBe(0)
      await follower.sees('console.join: bob: calculator')
      await joins('alice', 'n1 calculator', '42')
      expect((await as('alice', `console n1 plumbing --all`)).stdout).toMatch(/^tcp: /m)
    })

    it.skipIf(!has('socat'))(
      titleWithSkipReason(
        'shares a serial line that appears later, with its output from before',
        has('socat') ? '' : 'no socat',
      ),
      async () => {
        expect((await as('alice', 'console n1 serial')).stderr).toContain('there is no such device')
        const socat = spawn('socat', [`pty,rawer,link=${at('line')}`, 'stdio'])
        onTestFinished(() => void socat.kill())
        const isOpen = async () => /serial +device +\d/.test((await as('alice', 'console n1 list')).stdout)
        await until(() => existsSync(at('line')))
        await until(
          async () => (await new Promise(resolve => setTimeout(resolve, 200, true))) === true && isOpen(),
        )
        expect((await promisify(execFile)('stty', ['-F', at('line'), 'speed'])).stdout).toBe('9600\n')
        socat.stdin.write('booted\r\n')
        const alice = await joins('alice', 'n1 serial', 'booted')
        await alice.types('\x03')
        expect(String(await once(socat.stdout, 'data'))).toBe('\x03')
        socat.kill()
        await alice.sees('serial has hung up')
      },
    )

    it('admits only its own node, and callers that a rule names', async () => {
      ticket('carol', ['guests'])
      ticket('dave', ['admins'], new TestAuthority(Date.now, 'other'))
      expect(await as('carol', 'console n1 -- true')).toMatchObject(
        refused('does not admit the person carol'),
      )
      expect(await as('dave', 'console n1 -- true')).toMatchObject(refused('root'))
      expect(await as('alice', `console ${plain} -- true`)).toMatchObject(refused('only TLS'))
      const wire = (host: number) => [
        { name: 'w', driver: 'wire', wire: 'w', addresses: [`10.9.0.${host}/24`] },
      ]
      const port = await freePort()
      const stops = [
        await startNode('n3', { trust: ca.config('n3'), services: { console: { kernel: true, port } } }),
        await startNode('n4', { links: wire(4), services: { console: { from: ['10.9.0.0/24'] } } }),
      ]
      onTestFinished(async () => void (await Promise.all(stops.map(stop => stop()))))
      expect(await as('alice', `console 127.0.0.1:${port} log`)).toMatchObject(refused('trust.allow.console'))
      expect((await as('local', `console 127.0.0.1:${port} log`)).stderr).toContain('putnext login')
      expect(await as('local', 'console n4 log')).toMatchObject({ code: 0 })
      expect(await as('local', 'console 10.9.0.4 --node n4 -- true')).toMatchObject(
        refused('offers no shell'),
      )
    })

    it('a revocation ends the connection, and the shell that the person has left running', async () => {
      const issued = ticket('erin', ['admins'])
      const first = await joins('erin', 'n1 shell:erin')
      await first.types('nohup sleep 600 >/dev/null & echo "pid=$!=" end$?\r', 'end0')
      await first.leaves()
      const alice = await joins('alice', 'n1 shell:alice')
      const erin = await joins('erin', 'n1 shell:alice')
      writeFileSync(at('revoked'), ca.revoke(issued))
      expect(await erin.exitCode).not.toBe(0)
      expect(erin.shown).toContain('revoked')
      await until(() => !isAlive(Number(/pid=(\d+)=/.exec(first.shown)![1])))
      await alice.types('echo $((6*7))\r', '42')
    })
  },
)
