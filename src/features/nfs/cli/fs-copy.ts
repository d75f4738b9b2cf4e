/** `putnext fs cp`: files and directories, to and from a server. */

import { counted, sizeText } from '../../../stack/base/text/quantities.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../../../tools/cli/exit-codes.ts'
import type { Output } from '../../../tools/cli/output.ts'
import { copyAllFiles } from '../client/copy-several.ts'
import type { CopyPlace, CopyProgress } from '../client/index.ts'
import { isNfsUrl } from '../client/nfs-url.ts'
import { FileServers } from './fs-server.ts'

/**
 * Delay in ms before a copy shows progress, and the interval between updates. Without a terminal, updates are rarer.
 */
const PROGRESS_MS = 1_000

export const fsCopy: CommandRun = invocation => {
  const { args, out, signal } = invocation
  const [from, to] = [args.list('FROM'), args.required('TO')]
  if (!from.every(isNfsUrl) && !isNfsUrl(to))
    throw new UsageError('neither FROM nor TO is on a server', 'write nfs://HOST/EXPORT/PATH for one of them')
  return FileServers.use(invocation, async servers => {
    const locationOf = async (text: string): Promise<CopyPlace> =>
      isNfsUrl(text) ? servers.files(text) : text
    const sources: CopyPlace[] = []
    for (const each of from) sources.push(await locationOf(each))
    const options = { recursive: args.flag('recursive'), preserve: args.flag('preserve'), signal }
    const done = await copyAllFiles(sources, await locationOf(to), {
      ...options,
      onProgress: progressReporter(out),
    })
    out.progressDone()
    for (const path of done.skipped)
      out.warn(`${path} was left out: it is not a file, directory or symbolic link`)
    const failed = done.failed.map(({ path, error }) => ({
      path,
      code: error.code,
      message: error.message,
      mayHaveRun: error.mayHaveRun,
    }))
    for (const { message } of failed) out.warn(message)
    const unknown = failed.filter(({ mayHaveRun }) => mayHaveRun).length
    const part = (words: string, count: number): string => (count === 0 ? '' : `; ${words}: ${count}`)
    const missing = part('not copied', failed.length - unknown) + part('perhaps not copied', unknown)
    out.report(
      { from: from[0], sources: from, to, ...done, failed },
      `${counted(done.files, 'file')} copied, ${sizeText(done.bytes)}${missing}`,
    )
    return failed.length === 0 ? EXIT_DONE : EXIT_FAILED
  })
}

function progressReporter(out: Output): (progress: CopyProgress) => void {
  const startedAt = performance.now()
  let shownAt = startedAt
  return ({ files, bytes, path }) => {
    const now = performance.now()
    if (now - shownAt < PROGRESS_MS) return
    shownAt = now
    const speed = sizeText((bytes * 1_000) / (now - startedAt))
    out.progress(`${counted(files, 'file')}, ${sizeText(bytes)}, ${speed}/s: ${path}`)
  }
}
