import { copyFileSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { textOf } from '../../../0.3.0/data/commands.mjs'

/** Profiles a program that sends to itself and copies each byte twice. @returns the text of the profile */
export async function profile(output) {
  copyFileSync(new URL('program.mjs', import.meta.url), 'program.mjs')
  // The command line is cut at spaces, which the path of Node may have.
  const link = `${output}.node`
  symlinkSync(process.execPath, link)
  await textOf(`copies -o ${output} -- ./${link} program.mjs`).finally(() => rmSync(link))
  return readFileSync(output, 'utf8').replaceAll(process.execPath, 'node').replaceAll(process.cwd(), '.')
}
