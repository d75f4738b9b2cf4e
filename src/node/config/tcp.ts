/** The part of a node's configuration that sets TCP: the same names and ranges as `putnext plumb NODE set tcp`. */
import * as v from 'valibot'
import { findCongestion } from '../../stack/transport/congestion/controls.ts'
import {
  CONGESTION_TEXT,
  findRangeProblem,
  readTcpSettings,
  type SettingRange,
  TCP_SETTING_RANGES,
  type TcpAmount,
} from '../../stack/transport/setting-ranges.ts'
import { TCP_SETTINGS, type TcpSettings } from '../../stack/transport/settings.ts'
import { descriptionWithDefault } from '../services/options.ts'

type SettingInput = number | string | boolean

const INPUT_SCHEMAS = {
  bytes: v.union([v.number(), v.string()], 'must be a size as 64KiB, or a number of bytes'),
  ms: v.union([v.number(), v.string()], 'must be a duration as 30s, or a number of milliseconds'),
  count: v.union([v.number(), v.boolean()], 'must be a number, true or false'),
} as const

function setting(name: TcpAmount, range: SettingRange): v.GenericSchema<SettingInput | undefined> {
  const unit = range.unit === 'count' ? '' : range.unit === 'ms' ? ' ms' : ' bytes'
  return v.optional(
    v.pipe(
      INPUT_SCHEMAS[range.unit] as v.GenericSchema<SettingInput>,
      v.check(
        value => findRangeProblem(value, range) === null,
        ({ input }) => findRangeProblem(input, range) ?? '',
      ),
      descriptionWithDefault(`${range.text}: ${range.min} to ${range.max}${unit}`, TCP_SETTINGS[name]),
    ),
  ) as v.GenericSchema<SettingInput | undefined>
}

const names = Object.keys(TCP_SETTING_RANGES) as TcpAmount[]
const entries = Object.fromEntries(
  names.map(name => [name, setting(name, TCP_SETTING_RANGES[name])]),
) as Record<TcpAmount, v.GenericSchema<SettingInput | undefined>>

const congestion = v.optional(
  v.pipe(
    v.string('must be a name, as bbr'),
    v.description(`${CONGESTION_TEXT} (${TCP_SETTINGS.congestion})`),
  ),
)

type TcpInput = Partial<Record<keyof TcpSettings, SettingInput>>

/**
 * Schema of a node's `tcp:` section. Accepts sizes such as 64KiB, durations such as 30s, and true or false for
 * switches.
 */
export const tcpSchema = v.pipe(
  v.strictObject({ ...entries, congestion }) as unknown as v.GenericSchema<TcpInput>,
  v.rawTransform(({ dataset, addIssue, NEVER }): Partial<TcpSettings> => {
    try {
      // Any control passes here: the node's files are not loaded yet.
      const { congestion: name, ...amounts } = dataset.value
      const read = readTcpSettings(amounts, TCP_SETTINGS, undefined, RangeError)
      return name === undefined ? read : { congestion: findCongestion(name) ?? String(name), ...read }
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      addIssue({ message: error.message })
      return NEVER
    }
  }),
  v.description('Settings of TCP; those left out keep their defaults'),
)
