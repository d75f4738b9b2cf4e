// The lab of site.yaml in this process, with its data in the current folder, and commands for it.
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { InprocLab, parseLab } from 'putnext/lab'
import { ControlPort } from 'putnext/node'

const MAIN = fileURLToPath(new URL('dist/cli/main.js', import.meta.resolve('putnext/package.json')))

export const putnext = async (...words) =>
  (await promisify(execFile)(process.execPath, [MAIN, ...words])).stdout

export const lab = await InprocLab.start(
  parseLab(resolve('site.yaml'), readFileSync(new URL('site.yaml', import.meta.url), 'utf8')),
)
for (const name of lab.names) {
  await ControlPort.open(lab.node(name), { path: resolve(`${name}.sock`) })
  lab.node(name).loop.hold()
}
