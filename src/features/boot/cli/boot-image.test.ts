/** The parts of `putnext boot image`. test/lab/network-boot.test.ts boots a whole image. */
import { execFileSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { runLine } from '../../../../test/support/cli/run-line.ts'
import { COMMANDS, GROUPS } from '../../../entry/commands.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { titleWithSkipReason } from '../../../stack/host/testing/requirements.ts'
import { type ImageFiles, writeCpio } from '../image/cpio.ts'
import { addModules, findKernel } from '../image/kernel-files.ts'

const root = mkdtempSync(join(tmpdir(), 'putnext-image-'))
afterAll(() => rmSync(root, { recursive: true }))

const DEPENDENCIES = [
  'kernel/drivers/net/ethernet/intel/igb.ko.xz: kernel/drivers/dca/dca.ko.xz',
  'kernel/drivers/dca/dca.ko.xz:',
  'kernel/drivers/net/xen-netfront.ko.xz:',
  'kernel/drivers/scsi/megaraid_sas.ko.xz:',
  'kernel/sound/snd.ko.xz:',
]
for (const [path, text] of Object.entries({
  'boot/vmlinuz-6.1.0-9': '',
  'boot/vmlinuz-6.1.0-10': '',
  'usr/lib/modules/6.1.0-10/modules.dep': DEPENDENCIES.join('\n'),
  'usr/lib/modules/6.1.0-10/modules.alias':
    'alias pci:v1 igb\nalias pci:v2 snd\nalias xen:vif xen_netfront\n',
})) {
  mkdirSync(dirname(join(root, path)), { recursive: true })
  writeFileSync(join(root, path), text)
}

it('takes the newest kernel, its network drivers with what they need, and the modules of --module', () => {
  const files: ImageFiles = new Map()
  expect(addModules(files, findKernel(root), ['megaraid-sas'])).toBe(4)
  const folder = '/lib/modules/6.1.0-10'
  expect(files.get(`${folder}/modules.dep`)).toEqual({ text: `${DEPENDENCIES.slice(0, 4).join('\n')}\n` })
  expect(files.get(`${folder}/modules.alias`)).toEqual({
    text: 'alias pci:v1 igb\nalias xen:vif xen_netfront\n',
  })
  expect(files.has(`${folder}/kernel/drivers/dca/dca.ko.xz`)).toBe(true)
  expect(() => addModules(files, findKernel(root), ['igbb'])).toThrow('has no module igbb')
})

it.each([
  [join(root, 'usr'), /there is no kernel in .*\n.*apt-get install linux-image/],
  [join(root, 'boot/vmlinuz-6.1.0-9'), /the modules of vmlinuz-6.1.0-9 are not in/],
  [root, /needs busybox.*\n.*apt-get install busybox-static/],
])('says what to install, and writes nothing: %#', async (kernel, message) => {
  const line = ['boot', 'image', '--kernel', kernel, join(root, 'image')]
  const { code, stderr } = await runLine({ commands: COMMANDS, groups: GROUPS }, line, {
    env: { PATH: root },
  })
  expect(stderr).toMatch(message)
  expect([code, existsSync(join(root, 'image'))]).toEqual([1, false])
})

const reason = findProgram(['cpio']) === null ? 'no cpio' : ''
it.skipIf(reason !== '')(titleWithSkipReason('GNU cpio unpacks the archive', reason), () => {
  const texts = ['', 'a', 'ab', 'abc', 'abcd']
  const files: ImageFiles = new Map(texts.map(text => [`/out/deep/ä${text}`, { text }]))
  files.set('/out/link', { link: 'deep' })
  execFileSync('cpio', ['-i', '--quiet'], {
    cwd: root,
    input: Buffer.concat([...writeCpio(files, () => {})]),
  })
  expect(texts.map(text => readFileSync(join(root, `out/deep/ä${text}`), 'utf8'))).toEqual(texts)
  expect(readlinkSync(join(root, 'out/link'))).toBe('deep')
})
