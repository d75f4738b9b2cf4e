/** The tutorial's lab on an imitated macOS: `process.platform` is darwin, and there is no /proc or /sys. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { MAIN } from '../interop/guide/shell.ts'
import { until } from '../support/until.ts'

const reason = missing('namespaces') || (existsSync(MAIN) ? '' : 'dist is not built')

/** Runs its arguments in a root that has all folders but two. The mounts exist only in its own mount namespace. */
const WITHOUT_PROC = `mount -t tmpfs root root
for d in /*; do
  case $d in /proc | /sys) ;; *) [ ! -d "$d" ] || { mkdir "root$d"; mount --rbind "$d/" "root$d"; } ;; esac
done
exec chroot root "$@"`

const LAB = 'version: 1\nname: first\nmode: inproc\nnodes: { a: {}, b: {} }\nlinks: [a -- b]\n'

interface MacCommand {
  readonly child: ChildProcess
  text(): string
  readonly ended: Promise<[code: number | null, text: string]>
}

function onMac(folder: string, ...words: string[]): MacCommand {
  const node = [process.execPath, '-r', join(folder, 'darwin.cjs'), MAIN, ...words]
  const env = { ...process.env, PUTNEXT_STATE_DIR: join(folder, 'state') }
  const child = spawn('unshare', ['--mount', 'sh', '-ec', WITHOUT_PROC, 'sh', ...node], { cwd: folder, env })
  onTestFinished(() => void child.kill('SIGKILL'))
  let text = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', more => {
      text += more
    })
  return { child, text: () => text, ended: once(child, 'close').then(([code]) => [code, text]) }
}

it.skipIf(reason !== '')(
  titleWithSkipReason('keeps a lab on macOS until lab down or its death', reason),
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'putnext-mac-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    mkdirSync(join(folder, 'root'))
    writeFileSync(
      join(folder, 'darwin.cjs'),
      "Object.defineProperty(process, 'platform', { value: 'darwin' })",
    )
    const file = join(folder, 'first.yaml')
    writeFileSync(file, LAB)
    const run = (line: string): MacCommand['ended'] => onMac(folder, ...line.split(' ')).ended
    const up = async (): Promise<MacCommand> => {
      const lab = onMac(folder, 'lab', 'up', file)
      await until(() => lab.text().includes('is up in') || lab.child.exitCode !== null, 'the lab')
      expect(lab.text()).toContain('is up in')
      return lab
    }

    const killed = await up()
    killed.child.kill('SIGKILL')
    await killed.ended
    const lab = await up()
    expect(await onMac(folder, 'lab', 'up', file).ended).toEqual([
      1,
      expect.stringContaining('already exists'),
    ])
    expect(await run('lab prune')).toEqual([0, 'first: whole, left alone\n'])
    expect(await run('lab ping first')).toEqual([0, expect.stringContaining('4 of 4 pings answered')])
    expect(await run('lab down first')).toEqual([0, expect.stringContaining('is gone: 1 process')])
    expect(await lab.ended).toEqual([0, expect.stringContaining('the lab first is gone\n')])
  },
)
