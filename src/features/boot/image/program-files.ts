/** The programs in a boot image: Node, busybox and Putnext, as this machine has them. */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { compiledFile, PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import { loadShim, shimCandidates } from '../../../stack/host/shim.ts'
import type { ImageFiles } from './cpio.ts'
import { INIT_SCRIPT } from './init-script.ts'

const HOME = '/opt/putnext'
/** Files that a running program reads; types and source maps stay behind. */
const RUNTIME_FILES = /\.([cm]?js|json)$/

function addProgram(files: ImageFiles, path: string, from: string): void {
  files.set(path, { from })
  const { stdout, error } = spawnSync('ldd', [from], { encoding: 'utf8' })
  if (error !== undefined)
    throw new StackError('ERR_NOT_FOUND', `ldd cannot list the libraries of ${from}: ${error.message}`, {
      hint: 'apt-get install libc-bin',
    })
  for (const [, library] of stdout.matchAll(/(\/\S+) \(0x/g)) files.set(library!, { from: library! })
}

function addFolder(files: ImageFiles, path: string, from: string): void {
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [inside, outside] = [join(path, entry.name), join(from, entry.name)]
    if (entry.name === 'node_modules') continue
    if (entry.isDirectory()) addFolder(files, inside, outside)
    else if (RUNTIME_FILES.test(entry.name)) files.set(inside, { from: outside })
  }
}

/** @throws StackError that says what to install */
export function addPrograms(files: ImageFiles, searchPath: string | undefined): void {
  const busybox = findProgram(['busybox'], searchPath)
  if (busybox === null)
    throw new StackError('ERR_NOT_FOUND', 'the image needs busybox, which is not installed', {
      hint: 'apt-get install busybox-static',
    })
  loadShim()
  addProgram(files, '/bin/busybox', busybox)
  addProgram(files, '/bin/node', process.execPath)
  addProgram(files, `${HOME}/build/putnext.node`, [...shimCandidates()].find(existsSync)!)
  files.set(`${HOME}/package.json`, { from: join(PACKAGE_ROOT, 'package.json') })
  addFolder(files, `${HOME}/dist`, join(compiledFile('cli/main.js'), '../..'))
  files.set('/bin/putnext', { link: `${HOME}/dist/cli/main.js` })
  for (const path of ['/usr/bin/env', '/sbin/modprobe']) files.set(path, { link: '/bin/busybox' })
  files.set('/etc/passwd', { text: 'root:x:0:0:root:/root:/bin/sh\n' })
  files.set('/init', { text: INIT_SCRIPT })
  for (const path of ['/dev', '/proc', '/root', '/run', '/sys', '/tmp']) files.set(path, 'directory')
}
