/** Lets the programs of a machine find the Node and the Putnext that `lab up` has checked, whatever the login's PATH. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { delimiter, dirname, join } from 'node:path'
import { shellQuoted } from '../../stack/base/text/shell.ts'
import { compiledFile } from '../../stack/host/package-path.ts'

/**
 * Makes a folder with only `node` and `putnext`. Node's own folder has `npm` and global tools, but it keeps its place
 * if the login has it: /usr/bin must not hide the user's other programs.
 * @returns the new PATH
 */
export function pathWithOwnPrograms(folder: string, path = '/usr/local/bin:/usr/bin:/bin'): string {
  const command = [process.execPath, compiledFile('cli/main.js')].map(shellQuoted).join(' ')
  mkdirSync(folder)
  symlinkSync(process.execPath, join(folder, 'node'))
  writeFileSync(join(folder, 'putnext'), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 })
  const nodeDirectory = dirname(process.execPath)
  return [folder, ...(path.split(delimiter).includes(nodeDirectory) ? [] : [nodeDirectory]), path].join(
    delimiter,
  )
}
