import { Flags } from '@oclif/core'
import { BaseCommand } from '../cli/base-command.js'
import { adminPasswordFlag, clusterFlag, regionFlag, settingsFlags, yesFlag } from '../cli/flags.js'
import { requireNoRecord, requireOutputPath } from '../cli/output-files.js'
import { userFlag } from '../cli/users-command.js'
import {
  renderManualStep,
  renderSelftest,
  renderSelftestPlan,
  renderTest,
} from '../cli/views/selftest.js'
import type { ManualStep } from '../selftest/hsm-testbed.js'
import { plannedTests, planSelftest } from '../selftest/plan.js'
import { SelftestRun } from '../selftest/selftest.js'
import { type SelftestResult, selftestExitCode } from '../selftest/verdict.js'

/** Runs `lockstep selftest`, which tries lockstep on the clusters of `--cluster`. */
export default class Selftest extends BaseCommand {
  static override summary = 'Test whether lockstep works on real, disposable HSMs.'
  static override description =
    'It rehearses rotations, a failover and the other commands, tests what those assume about HSMs and Secrets Manager, and says which commands are safe. It creates its own users, keys and secrets, and deletes them again. From lockstep.yaml, it takes only the utility and its client config.'
  static override examples = [
    'lockstep selftest --cluster us-east-1/cluster-aaaaaaaaaaa --cluster eu-west-1/cluster-bbbbbbbbbbb --out selftest.txt',
  ]
  static override flags = {
    cluster: clusterFlag({
      summary: 'Test on this cluster; repeat it for a clone',
      multiple: true,
      required: true,
    }),
    region: regionFlag({
      summary: "Test Secrets Manager here; by default in the clusters' Regions",
      multiple: true,
    }),
    admin: userFlag({ summary: 'Log in as this admin; by default admin' }),
    'admin-password': adminPasswordFlag,
    only: Flags.string({
      summary: 'Run only this test',
      helpValue: 'TEST',
      multiple: true,
      delimiter: ',',
    }),
    out: Flags.string({
      summary: 'Write a report without passwords, accounts or addresses',
      helpValue: 'FILE',
    }),
    yes: yesFlag,
    profile: settingsFlags.profile,
  }

  protected override readonly cancelMessages = {
    canceling: ['Canceling. lockstep first deletes what it has created.'],
    canceled: ['Canceled.'],
    exited: ['Exited. Delete any users, keys and secrets with the names that the plan shows.'],
  }

  async run(): Promise<SelftestResult | undefined> {
    const { flags } = await this.parse(Selftest)
    const { aws, io } = this
    if (flags.out !== undefined) {
      await requireOutputPath(flags.out)
      await requireNoRecord(flags.out)
    }
    const plan = await planSelftest(aws, flags)
    if (!(await this.confirm(renderSelftestPlan(plan, flags.yes), 'Run the tests?'))) {
      this.cancel()
      return undefined
    }

    function askPerson(step: ManualStep): Promise<boolean> {
      io.note(...renderManualStep(step, plan))
      return io.askYesNo('Have you done that?')
    }
    const total = plannedTests(plan).length
    const selftest = new SelftestRun(plan, {
      aws,
      io,
      admin: { type: 'CO', name: flags.admin?.name ?? 'admin' },
      adminPasswords: flags['admin-password'] ?? [],
      askPerson: flags.yes ? null : askPerson,
      onStart: ({ claim }, position) => io.showTask(`${claim} (${position} of ${total})`),
      onEnd: (test) => io.note(...renderTest(test)),
    })
    const result = await selftest.run()
    await io.endProgress()
    process.exitCode = selftestExitCode(result)
    try {
      if (flags.out !== undefined) await this.writeDocument(selftest.recording.format(plan, result))
    } finally {
      // Even if the file can't be written, the operator must learn what is left to delete.
      this.print(...renderSelftest(result, plan, flags.out))
    }
    return result
  }
}
