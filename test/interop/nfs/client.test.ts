/** `putnext fs` with a server that is not ours: nfs-ganesha, in namespaces of its own. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'
import { HANG_MS } from '../../support/until.ts'
import { lacking } from '../tcp/site.ts'

const reason = [
  lacking('ganesha.nfsd'),
  lacking('rpcbind'),
  lacking('rpcinfo'),
  process.getuid?.() === 0 ? '' : 'not root',
]
  .filter(Boolean)
  .join(', ')

let directory: string

/** Runs lines of shell beside the server. `$U` is its export, `$P` the command. */
function beside(script: string): {
  readonly status: number | null
  readonly stdout: string
  readonly stderr: string
} {
  const start = `
    ip link set lo up && mount -t tmpfs tmpfs /run && mkdir -p /run/ganesha /run/rpcbind
    rpcbind
    serve() { ganesha.nfsd -F -f ${directory}/ganesha.conf -L ${directory}/log -p /run/ganesha/pid & G=$!; }
    serve
    for i in $(seq 200); do rpcinfo -t 127.0.0.1 nfs 3 >/dev/null 2>&1 && break; sleep 0.1; done
    putnext() { node "${join(import.meta.dirname, '../../../dist/cli/main.js')}" "$@"; }
    P="putnext fs"; U=nfs://127.0.0.1${directory}/data; cd ${directory}
    ${script}`
  // With its first process gone, the namespace ends the server and rpcbind.
  const words = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc', 'bash', '-c', start]
  return spawnSync('unshare', words, {
    encoding: 'utf8',
    timeout: HANG_MS,
    killSignal: 'SIGKILL',
    stdio: ['ignore', 'pipe', 'pipe'],
  })
}

describe.skipIf(reason !== '')(titleWithSkipReason('putnext fs with nfs-ganesha', reason), () => {
  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), 'putnext-ganesha-'))
    for (const name of ['data', 'secure', 'src/a']) mkdirSync(join(directory, name), { recursive: true })
    const exported = (id: number, name: string, more = ''): string =>
      `EXPORT { Export_Id = ${id}; Path = ${directory}/${name}; Pseudo = /${name}; ${more} FSAL { Name = VFS; } }\n`
    writeFileSync(
      join(directory, 'ganesha.conf'),
      'NFS_CORE_PARAM { Protocols = 3; Enable_NLM = false; Enable_RQUOTA = false; }\n' +
        'EXPORT_DEFAULTS { Access_Type = RW; Squash = No_Root_Squash; SecType = sys; }\n' +
        exported(1, 'data') +
        exported(2, 'secure', 'PrivilegedPort = true;'),
    )
    writeFileSync(join(directory, 'src/large'), Buffer.alloc(5_000_001, 'abcdefg'))
    for (let i = 0; i < 20; i++) writeFileSync(join(directory, `src/a/${i}`), `${i}`)
  })
  afterAll(() => rmSync(directory, { recursive: true }))

  it('copies a directory there and back, and removes it', () => {
    const said = beside(
      '$P cp -r src $U && $P cp -r $U/src back && diff -r src back && $P cat $U/src/a/7 && $P rm -r $U/src && $P ls $U',
    )
    expect(said).toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/^21 files copied.*\n21 files copied.*\n7removed .*\n$/),
    })
    expect(readdirSync(join(directory, 'data'))).toEqual([])
  })

  it('mount-info tells its exports, and ls what is in a directory', () => {
    const said = beside(`
      mkdir data/d; printf hello >data/a; ln -s a data/l; chmod 640 data/a; chmod 755 data/d
      $P mount-info nfs://127.0.0.1 && $P ls $U && $P ls -l $U && rm -r data/*`)
    expect(said).toMatchObject({ status: 0, stderr: '' })
    const exported = (name: string): string => `${directory}/${name} +everybody +\\S+ \\S+ free of .*\n`
    const line = (mode: string, size: string, name: string): string =>
      `${mode}  0:0  ${size} +\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d  ${name}\n`
    expect(said.stdout).toMatch(
      new RegExp(
        `^export +for +space\n${exported('data')}${exported('secure')}a\nd/\nl\n${line('-rw-r-----', '5 B', 'a')}` +
          `${line('drwxr-xr-x', '[^ ]+ \\S+', 'd/')}${line('lrwxrwxrwx', '1 B', 'l')}$`,
      ),
    )
  })

  it('a server that wants calls from ports of root gets them', () => {
    expect(beside(`echo x | $P put nfs://127.0.0.1${directory}/secure/x`)).toMatchObject({ status: 0 })
    expect(readFileSync(join(directory, 'secure/x'), 'utf8')).toBe('x\n')
  })

  it('a cache without leases sees changes of others, and finds conflicts when the server is back', () => {
    const program = join(import.meta.dirname, 'cached-client.mjs')
    const said = beside(`
      until_there() { until [ -e ready ]; do sleep 0.05; done; }
      node "${program}" $U ${directory}/data & C=$!
      until_there; kill -9 $G; wait $G 2>/dev/null; rm ready
      until_there; serve
      wait $C; rm -r ready unsent data/a*`)
    expect(said.stdout, said.stderr).toBe('one\ntwo\ntwo false\nconflict of a: true\ntheirs\n')
  })

  it('refuses as the server does', () => {
    const said = beside(
      `$P cat $U/nix; echo $?; $P put $U/${'x'.repeat(256)}; echo $?; $P put $U/x --uid 4711; echo $?; $P ls nfs://127.0.0.1/nix; echo $?`,
    )
    expect(said.stdout).toBe('1\n2\n77\n1\n')
    expect(readdirSync(join(directory, 'data'))).toEqual([])
  })
})
