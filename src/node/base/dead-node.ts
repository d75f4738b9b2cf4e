/** Says how a lab's node has ended, and what to do. */
import { basename, dirname } from 'node:path'
import { endText, type ProcessEnd, readProcessEnd } from '../../stack/host/process/process-end.ts'

/** @param node - as `LAB/NODE` */
export const formatNodeExit = (node: string, end: ProcessEnd | null): string =>
  `ended with ${endText(end)}; "putnext lab logs ${node}" shows its output, and "putnext lab fault start ${node}" starts it`

/** @returns null unless the control socket is that of a lab's node whose end was recorded */
export async function endHint(control: string): Promise<string | null> {
  const [lab, node] = [basename(dirname(control)), basename(control, '.sock')]
  const end = await readProcessEnd(control)
  if (end === null) return null
  if (node === 'fabric')
    return `it ended with ${endText(end)}; "putnext lab fault reset --lab ${lab}" starts it`
  return `it ${formatNodeExit(`${lab}/${node}`, end)}`
}
