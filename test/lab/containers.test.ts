/** Kernel hosts in containers of podman, from an image that is made from a folder, in a storage of the test's own. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { findProgram } from '../../src/stack/host/privilege.ts'
import { missing, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { freePort } from '../support/free-port.ts'
import { until } from '../support/until.ts'
import { cacheOfUser } from '../support/user-cache.ts'
import { NO_STATE, run, temporaryState } from './host-state.ts'

const CLI = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url))
const USER = 41_235
const asUser = (id: number): string[] => [`--reuid=${id}`, `--regid=${id}`, '--clear-groups']
const absent = ['podman', 'runc', 'busybox', 'setpriv', 'curl'].find(name => findProgram([name]) === null)
const reason =
  missing('shim', 'namespaces') ||
  (absent ? `no ${absent}` : '') ||
  (run('ldd', [findProgram(['busybox'])!]).code === 0 ? 'busybox is not static' : '') ||
  (readdirSync('/sys/fs/cgroup').length === 0 ? 'no control groups' : '')
const noUser =
  reason || (run('setpriv', [...asUser(USER), 'unshare', '-Urnm', 'true']).code ? 'no user namespaces' : '')

const labText = (port: number): string => `version: 1
name: pnbox
nodes:
  web:
    kind: linux
    image: localhost/box
    workdir: site
    env: { GREETING: hello }
    exec: ["echo $GREETING from $(cat /origin) > index.html", "httpd -fvv &"]
    ready: wget -qO- web
    ports: ["${port}:80"]
`

function prepare(path: string, id: number): void {
  for (const name of ['image/bin', 'site', 'broken']) mkdirSync(join(path, name), { recursive: true })
  const files = {
    'image/origin': 'the image',
    'broken/podman': '#!/bin/sh\necho out of order >&2; exit 125',
    'storage.conf': `[storage]\ndriver="vfs"\ngraphroot="${path}/graph"\nrunroot="${path}/run"`,
    'containers.conf': `[containers]\ndefault_ulimits=[]\n[network]\nnetwork_config_dir="${path}/networks"
[engine]\nruntime="runc"\ncgroup_manager="cgroupfs"\nevents_logger="none"\nlock_type="file"\ntmp_dir="${path}/tmp"`,
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text, { mode: 0o755 })
  const script = `cd "$0"; cp "$(command -v busybox)" image/bin
    for name in sh sleep cat httpd wget hostname; do ln -s busybox image/bin/$name; done
    tar -C image -cf image.tar .; chown -R ${id}:${id} .`
  expect(run('sh', ['-ec', script, path]).code).toBe(0)
}

for (const [who, id, why] of [
  ['root', 0, reason],
  ['a user', USER, noUser],
] as const)
  describe.skipIf(why !== '')(titleWithSkipReason(`a kernel host with an image, for ${who}`, why), () => {
    let folder = NO_STATE
    let port = 0
    const start = (...words: string[]) => {
      const { path } = folder
      const places = [`HOME=${path}`, `XDG_RUNTIME_DIR=${path}`, `PUTNEXT_STATE_DIR=${path}/state`]
      const settings = [
        `CONTAINERS_CONF=${path}/containers.conf`,
        `CONTAINERS_STORAGE_CONF=${path}/storage.conf`,
        'PODMAN_IGNORE_CGROUPSV1_WARNING=1',
      ]
      return run('setpriv', [
        ...asUser(id),
        'env',
        '-iC',
        path,
        `PATH=${process.env['PATH']}`,
        `NODE_COMPILE_CACHE=${cacheOfUser(id)}`,
        ...places,
        ...settings,
        ...words,
      ])
    }
    const lab = (...words: string[]) => start(process.execPath, CLI, 'lab', ...words)
    // In a user namespace of its own making, podman would leave a process that holds it.
    const mapped = ['_CONTAINERS_USERNS_CONFIGURED=done', `_CONTAINERS_ROOTLESS_UID=${id}`, 'unshare', '-Urm']
    const podman = (...words: string[]) => start(...(id === 0 ? [] : mapped), 'podman', ...words)
    const up = (text: string, ...flags: string[]) => {
      writeFileSync(join(folder.path, 'lab.yaml'), text, { mode: 0o644 })
      return lab('up', ...flags, 'lab.yaml')
    }
    const page = (): string => run('curl', ['-s', '--noproxy', '*', `127.0.0.1:${port}`]).text
    const leftovers = (): string[] => [
      ...podman('ps', '-aq').text.split('\n').filter(Boolean),
      ...readFileSync('/proc/mounts', 'utf8')
        .split('\n')
        .filter(line => line.includes(folder.path)),
      ...readdirSync(join(folder.path, 'state')),
    ]

    beforeAll(async () => {
      folder = temporaryState()
      port = await freePort()
      prepare(folder.path, id)
      expect(podman('import', '-q', 'image.tar', 'localhost/box')).toMatchObject({ code: 0 })
    })
    afterAll(async () => {
      lab('prune', '--all')
      await until(
        () => run('pgrep', ['-f', `${folder.path}/graph`]).code !== 0,
        "the end of podman's helpers",
      )
      folder.remove()
    })

    it('runs its programs in the container, restarts, and leaves nothing', () => {
      expect(up(labText(port).replace('/box', '/none')).text).toMatch(
        /lab.yaml:6:\d+.*no image localhost\/none/s,
      )
      expect(up(labText(port))).toMatchObject({ code: 0 })
      expect(page()).toBe('hello from the image\n')
      expect(lab('logs', 'web').text).toContain('response:200')
      expect(lab('exec', 'web', '--', 'sh', '-c', 'hostname; echo x > /origin; exit 7')).toEqual({
        code: 7,
        text: 'web\n',
      })
      expect(lab('fault', 'restart', 'web')).toMatchObject({ code: 0 })
      expect(page()).toBe('hello from the image\n')
      expect(lab('down', 'pnbox')).toMatchObject({ code: 0 })
      expect(leftovers()).toEqual([])
    })

    if (id === 0)
      it('leaves nothing after a failed command, or after a change when podman fails', async () => {
        expect(up(labText(port).replace('httpd', 'no-such-server')).text).toContain('exit code 127')
        expect(leftovers()).toEqual([])
        expect(up(labText(port))).toMatchObject({ code: 0 })
        expect(up(labText(port).replace('hello', 'hi'), '--reconfigure')).toMatchObject({ code: 0 })
        expect(page()).toBe('hi from the image\n')
        const down = start(
          `PATH=${folder.path}/broken`,
          '/bin/sh',
          '-c',
          '"$0" "$@" 2>&1',
          process.execPath,
          CLI,
          'lab',
          'down',
          'pnbox',
        )
        expect(down).toMatchObject({ code: 0, text: expect.stringContaining('out of order') })
        await until(() => leftovers().length === 0, 'the end of the container')
      })
  })
