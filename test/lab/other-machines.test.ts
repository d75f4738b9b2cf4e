/** `doctor` and `lab up` agree on other people's machines, and each printed remedy leads to a lab. */
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import type { DoctorCheck } from '../../src/tools/cli/doctor/doctor.ts'
import { run, temporaryState } from './host-state.ts'

const lacking = (...programs: string[]): string =>
  programs.flatMap(name => (findProgram([name]) === null ? `no ${name}` : []))[0] ?? ''
const reason =
  missing('root', 'shim', 'namespaces', 'tun', 'ip', 'compiler') ||
  lacking('busybox', 'setpriv', 'unshare') ||
  (run('setpriv', ['--reuid=4321', 'unshare', '-Urnm', 'true']).code ? 'no user namespaces' : '')

/** The host's program checks its view of the machine. Only the stack's start shows that the device works. */
const LAB = `version: 1
name: tiny
nodes:
  n1: {}
  host:
    kind: linux
    exec: ['[ $(hostname) = host ] && [ -e /sys/class/net/eth0 ] && grep -q n1 /etc/hosts']
links: [n1 -- host]`
const PREPARE = 'export NODE_COMPILE_CACHE=$1/$(id -u); echo "$0" >/tmp/lab.yaml'
const DOCTOR = 'node dist/cli/main.js doctor --json'
/** The lab ends with the imitated machine. */
const UP = 'node dist/cli/main.js lab up /tmp/lab.yaml --json'

/** Folder of the users' compile caches. The machines share it, so it is outside their /tmp. */
let caches = ''

interface Answer {
  readonly code: number
  readonly result?: { checks: DoctorCheck[]; can: { netns: boolean } }
  readonly error?: { message: string; hint: string }
}

/** Runs commands that each print one line of JSON. */
function on(machine: string, ...commands: string[]): Answer[] {
  const script = [PREPARE, ...commands.map(command => `${command}; echo $?`)].join('\n')
  const imitate = `${PACKAGE_ROOT}scripts/project/elsewhere/imitate`
  const { stdout, stderr } = spawnSync(imitate, [machine, 'sh', '-c', script, LAB, caches], {
    encoding: 'utf8',
  })
  const lines = stdout.trim().split('\n')
  expect(lines, stdout + stderr).toHaveLength(2 * commands.length)
  return commands.map((_, i) => ({ ...JSON.parse(lines[2 * i]!), code: Number(lines[2 * i + 1]) }))
}

const checkOf = ({ result }: Answer, name: string): DoctorCheck =>
  result!.checks.find(one => one.name === name)!

/** @returns the remedy, on which both commands agree */
function refusal(machine: string, cause: string): string {
  const [doctor, up] = on(machine, DOCTOR, UP)
  const { detail, remedy } = checkOf(doctor!, 'lab')
  expect(up).toMatchObject({ code: 77, error: { message: detail, hint: expect.stringContaining(remedy) } })
  expect(detail).toContain(cause)
  expect([doctor!.code === 0, doctor!.result!.can.netns]).toEqual([false, false])
  return remedy
}

function expectLab(machine: string): void {
  const [doctor, left, up] = on(machine, DOCTOR, 'node dist/cli/main.js lab status --json', UP)
  expect(checkOf(doctor!, 'lab')).toMatchObject({ state: 'ok' })
  expect(doctor).toMatchObject({ code: 0, result: { can: { netns: true } } })
  expect(left).toMatchObject({ result: { labs: [] } })
  expect(up).toMatchObject({ code: 0 })
}

const optionsIn = (text: string): string => text.match(/--(device|security-opt|cap-add) [^\s;)]+/g)!.join(' ')
const dockerLine = (page: string): string =>
  /^docker run (.*\\\n)*.*/m.exec(readFileSync(`${PACKAGE_ROOT}docs/${page}`, 'utf8'))![0]
const ADVISED = optionsIn(dockerLine('install.md'))
const DEVICE = '--device /dev/net/tun'

describe.skipIf(reason !== '')(titleWithSkipReason('labs on imitated machines', reason), () => {
  beforeAll(() => {
    caches = mkdtempSync('/var/tmp/putnext-caches-')
    chmodSync(caches, 0o1777)
    return () => rmSync(caches, { recursive: true })
  })

  it.each([
    ['', 'a seccomp filter'],
    [`${DEVICE} --cap-add NET_ADMIN`, 'a seccomp filter'],
    [optionsIn(dockerLine('guides/exec.md')), '/proc/sys is read-only'],
    [`${DEVICE} --cap-add NET_ADMIN --cap-add SYS_ADMIN`, 'forbids mounts'],
    [`${DEVICE} --cap-add NET_ADMIN --cap-add SYS_ADMIN --security-opt apparmor=unconfined`, 'read-only'],
    [ADVISED.replace(DEVICE, ''), '/dev/net/tun does not open'],
  ])("a container with the options '%s' is advised those of the manual", (options, cause) => {
    const remedy = refusal(`docker ${options}`, cause)
    expect(ADVISED).toContain(optionsIn(remedy))
    expect(optionsIn(`${options} ${remedy}`).split(' ')).toEqual(expect.arrayContaining(ADVISED.split(' ')))
  })

  it.each([`docker ${ADVISED}`, 'docker --privileged', 'busybox', 'user-without-ipv6'])(
    'a lab works on: %s',
    expectLab,
  )

  it('Ubuntu 24.04 is advised a profile or a setting, and the profile is enough', () => {
    expect(refusal('ubuntu', 'apparmor_restrict_unprivileged_userns = 1')).toMatch(
      /"\/tmp\/tools\/bin\/node" .* userns,.*apparmor_parser.*apparmor_restrict_unprivileged_userns=0$/,
    )
    expectLab('ubuntu-with-profile')
  })

  it('the advised limit of user namespaces is enough', () => {
    const remedy = refusal('user.max_user_namespaces=0', 'max_user_namespaces = 0')
    expect(on(remedy.replace('sudo sysctl -w ', ''), UP)).toMatchObject([{ code: 0 }])
  })

  // The labs of other cases start with this capability, and with this mode.
  it.each([
    [`docker ${ADVISED} --cap-drop SETFCAP`, 'CAP_SETFCAP', '--cap-add SETFCAP'],
    ['user-without-tun', 'its mode 0600', 'chmod 666 /dev/net/tun'],
  ])('%s lacks only one thing', (machine, cause, remedy) => {
    expect(refusal(machine, cause)).toContain(remedy)
  })

  it('a long TMPDIR stops both commands, and the advised variable mends it', () => {
    const long = `mkdir -p /tmp/${'x'.repeat(80)}; export TMPDIR=/tmp/${'x'.repeat(80)}`
    const short = 'PUTNEXT_STATE_DIR=/tmp/state'
    const [doctor, up, mended] = on('ubuntu-unrestricted', `${long}; ${DOCTOR}`, UP, `${short} ${UP}`)
    expect(checkOf(doctor!, 'state directory')).toMatchObject({
      state: 'missing',
      remedy: expect.stringContaining('PUTNEXT_STATE_DIR'),
    })
    expect(up!.error!.message).toContain('too long')
    expect([doctor!.code, doctor!.result!.can.netns, mended!.code]).toEqual([1, false, 0])
  })

  it('macOS is advised a container, and no command of Linux', () => {
    const [doctor, up] = on('macos', DOCTOR, UP)
    expect(up).toMatchObject({ code: 77, error: { hint: expect.stringContaining('Linux container') } })
    expect(up!.error!.message).toBe(checkOf(doctor!, 'lab').detail)
    expect(JSON.stringify([doctor, up])).not.toMatch(/modprobe|sysctl|unshare|sudo/)
  })

  it("an ordinary user's lab reports the loss of its user namespace, and leaves no shared memory", () => {
    const lab = `echo '{ version: 1, name: h, nodes: { n: {} } }' >/tmp/lab.yaml`
    const kill = `pid=$(for p in $(pidof putnext-enter); do grep -qaw hold /proc/$p/cmdline && echo $p; done); kill -9 $pid; while [ -e /proc/$pid/exe ]; do sleep 0.1; done`
    const memory = `echo '{"memory":"'$(ls /dev/shm)'"}'`
    const [, made, status, again, , left] = on(
      'ubuntu-unrestricted',
      `${lab}; ${UP}`,
      memory,
      `${kill}; node dist/cli/main.js lab status --json`,
      UP,
      'node dist/cli/main.js lab down h --json',
      memory,
    )
    expect([made, left]).toMatchObject([{ memory: expect.stringContaining('putnext-lab-') }, { memory: '' }])
    expect(status).toMatchObject({ code: 3, result: { labs: [{ condition: 'damaged' }] } })
    expect(again).toMatchObject({ code: 1, error: { message: 'the lab h has lost its user namespace' } })
  })

  const noSsh = lacking('ssh')
  it.skipIf(noSsh !== '')(
    titleWithSkipReason("ssh accepts root's settings in an ordinary user's lab", noSsh),
    () => {
      const script = `mount -t tmpfs -o mode=755 ssh /etc/ssh; umask 022; cd /etc/ssh
      echo 'Include site.conf' >ssh_config; echo 'Port 2222' >site.conf; exec "$@"`
      const imitate = `${PACKAGE_ROOT}scripts/project/elsewhere/imitate`
      const lab = `echo '{ version: 1, name: h, nodes: { h: { kind: linux } } }' >/tmp/lab.yaml`
      const steps = `${lab}; ${UP}; node dist/cli/main.js lab exec h/h -- ssh -GT x`
      const { text } = run('unshare', [
        '-m',
        'sh',
        '-c',
        script,
        'sh',
        imitate,
        'ubuntu-unrestricted',
        'sh',
        '-c',
        steps,
      ])
      expect(text).toMatch(/^port 2222$/m)
    },
  )

  it("a host's users read its names under umask 077, if resolv.conf is missing or a dangling link", () => {
    const etc = `umask 077; mount -t tmpfs etc /etc; echo 'hosts: resolve [!UNAVAIL=return] files' >/etc/nsswitch.conf`
    const lab = `echo '{ version: 1, name: h, nodes: { h: { kind: linux, dns: { servers: [192.0.2.1] } } } }' >/tmp/lab.yaml`
    const files = `$(node dist/cli/main.js lab exec h/h -- ${findProgram(['setpriv'])} --reuid 1 cat /etc/hosts /etc/resolv.conf /etc/nsswitch.conf)`
    const read = `echo '{"files":"'${files}'"}'`
    const [, ...seen] = on(
      'busybox',
      `${etc}; ${lab}; ${UP}`,
      read,
      `ln -s /run/gone /etc/resolv.conf; ${read}`,
    )
    const own = { files: expect.stringMatching(/localhost.*nameserver 192.0.2.1 .*hosts: files dns$/) }
    expect(seen).toMatchObject([own, own])
  })
})

const noPodman =
  reason ||
  lacking('podman', 'runc') ||
  (readdirSync('/sys/fs/cgroup').length === 0 ? 'no control groups' : '')

it.skipIf(noPodman !== '')(
  titleWithSkipReason("a lab works in podman with the manual's options", noPodman),
  () => {
    const { path, remove } = temporaryState()
    onTestFinished(remove)
    const config = `[containers]\ndefault_ulimits=[]\n[network]\nnetwork_config_dir="${path}/networks"
[engine]\nruntime="runc"\ncgroup_manager="cgroupfs"\nevents_logger="none"\nlock_type="file"\ntmp_dir="${path}/tmp"`
    writeFileSync(join(path, 'containers.conf'), config)
    mkdirSync(join(path, 'root'), { mode: 0o755 })
    // The root file system is a folder, into which this machine's /usr, Node.js and the clone are mounted.
    const script = `cd "$0"; mount -t tmpfs net /dev/net; mknod -m 666 /dev/net/tun c 10 200
    mkdir -m 1777 root/tmp; mkdir root/etc; for name in bin lib lib64; do ln -s usr/$name root/$name; done
    echo "$3" >root/lab.yaml; chmod 644 root/lab.yaml
    CONTAINERS_CONF=containers.conf podman --root graph --runroot "$0/run" --storage-driver vfs run --rm \\
      --network none --user 1000 ${ADVISED} -v /usr:/usr:ro -v "$1:/node:ro" -v "$2:/clone:ro" \\
      --rootfs "$0/root" /node /clone/dist/cli/main.js lab up /lab.yaml --json`
    const { code, text } = run('unshare', [
      '-mn',
      'sh',
      '-ec',
      script,
      path,
      process.execPath,
      PACKAGE_ROOT,
      LAB,
    ])
    expect({ code, text }).toMatchObject({ code: 0, text: expect.stringContaining('"result":"up"') })
  },
)
