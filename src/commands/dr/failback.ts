import { Flags } from '@oclif/core'
import { ChangeCommand } from '../../cli/change-command.js'
import {
  allFlag,
  currentPasswordFlag,
  drFlags,
  exceptFlag,
  familyArg,
  restoreFlag,
} from '../../cli/flags.js'
import { failbackView, labelKeyQuestion, renderKeyPreview } from '../../cli/views/failover.js'
import { keyPlanHeadline, renderKeyPlan } from '../../cli/views/keys.js'
import { LockstepError } from '../../core/errors/errors.js'
import { failBack } from '../../dr/failback/failback.js'
import type { IncidentRecord } from '../../dr/record/record-schema.js'
import type { KeySyncResult } from '../../key-sync/sync-result.js'

/** Runs `lockstep dr failback`. Its JSON output is the incident record. */
export default class DrFailback extends ChangeCommand {
  static override summary = 'Bring the lost Regions back, and end the outage.'
  static override description =
    'Run it before applications start in a returning Region. It gives that Region the current password, and with CloudHSM CLI copies the keys that any Region lacks, except deleted ones. Only then do your hooks start applications there. Afterward, scheduled rotations go on.'
  static override examples = [
    'lockstep dr failback payments',
    'lockstep dr failback --all --reason drill-Q1 --out drill.html',
  ]
  static override args = { family: familyArg }
  static override flags = {
    ...drFlags,
    except: exceptFlag,
    restore: restoreFlag,
    'no-keys': Flags.boolean({ summary: "Don't copy keys; needs no route to a healthy standby" }),
    'current-password': currentPasswordFlag,
    all: { ...allFlag, exclusive: ['current-password'] },
  }

  async run(): Promise<IncidentRecord | undefined> {
    const { args, flags } = await this.parse(DrFailback)
    const { yes, except, restore, 'current-password': currentPasswords } = flags
    const recorder = await this.startRecording('failback', flags)
    const { families, request } = await this.prepareChange(args.family, flags)
    const all = families.names.length > 1
    // A value of --except may be meant for another family, so only a person who reads the lists can
    // notice a typo.
    if (all && yes && except)
      throw new LockstepError('USAGE', '--except with --yes needs the name of one family')
    // Each family asks for itself, since one question for all could wait forever for a family that
    // has to take its turn. They run in parallel, so they are numbered in the order in which they ask.
    const asked: string[] = []
    const confirmKeys = async (plan: KeySyncResult) => {
      if (!asked.includes(plan.family)) asked.push(plan.family)
      const headline = keyPlanHeadline([plan])
      const question = `${labelKeyQuestion(plan.family, asked, families.names.length)}: ${headline}?`
      const isConfirmed = await this.confirm(renderKeyPlan([plan]), question)
      recorder.addPlan(plan.family, headline, isConfirmed)
      return isConfirmed
    }
    const options = {
      all,
      yes,
      except,
      restore,
      currentPasswords,
      keys: !flags['no-keys'],
      confirmKeys,
    }
    const results = await failBack(families, { ...request, ...options })
    const preview = renderKeyPreview(results)
    if (preview.length > 0) {
      await this.io.endProgress()
      this.print(...preview, '')
    }
    return this.finish(results, failbackView(flags.verbose))
  }
}
