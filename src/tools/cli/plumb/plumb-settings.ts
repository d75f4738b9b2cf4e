/** Shows a node's TCP settings with value, range and description. Also generates their manual page. */

import type { ControlClient } from '../../../node/control/client.ts'
import { exactBytesText } from '../../../stack/base/text/quantities.ts'
import { tableText } from '../../../stack/base/text/table.ts'
import {
  CONGESTION_TEXT,
  type SettingRange,
  TCP_SETTING_RANGES,
  type TcpAmount,
} from '../../../stack/transport/setting-ranges.ts'
import { TCP_SETTINGS, type TcpSettings } from '../../../stack/transport/settings.ts'
import type { Output } from '../output.ts'

/** Name of the stream that holds the TCP settings. */
export const TCP_STREAM = 'tcp'

const NAMES = Object.keys(TCP_SETTING_RANGES) as TcpAmount[]

/** `plumb NODE set tcp` without assignments: prints the current settings. */
export async function showTcpSettings(client: ControlClient, out: Output): Promise<void> {
  const { answer } = await client.change({ op: 'ioctl', stream: TCP_STREAM, command: 'tcp.settings' })
  const values = { ...TCP_SETTINGS, ...(answer as Partial<TcpSettings>) }
  const settings = NAMES.map(name => {
    const { min, max, unit, text } = TCP_SETTING_RANGES[name]
    return [name, { value: values[name], default: TCP_SETTINGS[name], min, max, unit, text }] as const
  })
  const congestion = { value: values.congestion, default: TCP_SETTINGS.congestion, text: CONGESTION_TEXT }
  out.report({ settings: { ...Object.fromEntries(settings), congestion } }, () => {
    const rows = NAMES.map(name => [
      name,
      formatAmount(values[name], TCP_SETTING_RANGES[name]),
      settingRangeText(TCP_SETTING_RANGES[name]),
      out.style('dim', TCP_SETTING_RANGES[name].text),
    ])
    rows.push(['congestion', values.congestion, 'a name', out.style('dim', CONGESTION_TEXT)])
    return tableText(rows, out.columns, { hasHead: false })
  })
}

/** Formats a value in the largest unit that gives a whole number: `64 KiB`, `200 ms`, `3`. */
export function formatAmount(value: number, { unit }: SettingRange): string {
  if (unit === 'bytes') return exactBytesText(value)
  return unit === 'ms' ? `${value} ms` : `${value}`
}

export const settingRangeText = (range: SettingRange): string =>
  `${formatAmount(range.min, range)} to ${formatAmount(range.max, range)}`
