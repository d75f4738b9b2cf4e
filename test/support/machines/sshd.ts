/** OpenSSH on the machines of a test cluster. Both accounts can log in with a plain `ssh m1`. */
import { join } from 'node:path'
import { findProgram } from '../../../src/stack/host/privilege.ts'
import { until } from '../until.ts'
import { ACCOUNTS, type TestAccount, type TestCluster, withoutCluster } from './cluster.ts'
import type { TestMachine } from './machine.ts'

/** Why there can be none here; empty if there can. */
export const withoutSshd = (): string => withoutCluster('sshd', 'ssh', 'ssh-keygen')

const hostKeyOf = (cluster: TestCluster): string => join(cluster.homeOf('root'), 'host-key')

/** Starts the server of one machine, as after it has booted again. */
export async function startSshdOn(cluster: TestCluster, machine: TestMachine): Promise<void> {
  const options = `-f /dev/null -h ${hostKeyOf(cluster)} -o StrictModes=no -o UsePAM=no -o AcceptEnv=NODE_COMPILE_CACHE`
  machine.sh(`mkdir /run/sshd; ${findProgram(['sshd'])} ${options}`)
  await until(() => machine.sh('ss -Hltn sport 22') !== '', `sshd on ${machine.name}`)
}

export async function startSshd(cluster: TestCluster): Promise<void> {
  const newKey = "ssh-keygen -q -t ed25519 -N '' -f"
  cluster.head.sh(`${newKey} ${hostKeyOf(cluster)}`)
  for (const account of Object.keys(ACCOUNTS) as TestAccount[]) {
    cluster.head.sh(`cd ${cluster.homeOf(account)}; mkdir .ssh; cd .ssh
      ${newKey} id_ed25519; cp id_ed25519.pub authorized_keys
      echo "* $(cat ${hostKeyOf(cluster)}.pub)" >known_hosts
      printf '%s\\n' 'BatchMode yes' 'KexAlgorithms curve25519-sha256' >config
      echo 'SetEnv NODE_COMPILE_CACHE="${cluster.caches[account]}"' >>config
      chown -R ${account}: .`)
  }
  for (const machine of cluster.machines) await startSshdOn(cluster, machine)
}
