/** Failed modules in `putnext plumb`: their lines, and `dismiss`. */
import { type FailedModule, failureName } from '../../../node/base/failed-module.ts'
import { failureHint, formatFailure } from '../../../node/base/failure-words.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import type { Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import type { Output } from '../output.ts'

/** @param node - the node's name on the command line */
export const failureLines = (out: Output, failures: readonly FailedModule[], node: string): string[] =>
  failures.flatMap(one => [out.style('red', formatFailure(one)), `  hint: ${failureHint(one, node)}`])

export const dismissedText = (failure: FailedModule): string =>
  `dismissed the failure of ${failureName(failure)}` +
  (failure.isStopped ? `: ${failure.stream} is open now, and data passes without the module` : '')

export async function dismiss(
  { out }: Invocation,
  client: ControlClient,
  words: readonly string[],
): Promise<void> {
  const [stream, module] = words
  if (words.length > 2)
    throw new UsageError(
      'plumb dismiss: wrong number of arguments',
      'write: putnext plumb NODE dismiss [LINK [MODULE]]',
    )
  const { dismissed = [] } = await client.change({ op: 'dismiss', stream, module })
  out.report({ dismissed }, dismissed.map(dismissedText).join('\n') || 'no module has failed')
}
