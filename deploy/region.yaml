AWSTemplateFormatVersion: '2010-09-09'
Transform: AWS::LanguageExtensions
Description: lockstep's secrets, policies, jobs and alarms in one Region, for all families. It needs no other Region.

Parameters:
  Slot:
    Type: String
    Description: Give each Region another number, so that their jobs start at different minutes
    AllowedValues: ['1', '2', '3', '4', '5']
  Subnets:
    Type: CommaDelimitedList
    Description: Private subnets that reach every HSM and AWS's APIs. With "none", the stack has no jobs or alarms
    AllowedPattern: subnet-[0-9a-f]+|none
  SecurityGroups:
    Type: CommaDelimitedList
    Description: Groups that allow outbound TCP 2223 and 443, or "none" without subnets
    AllowedPattern: sg-[0-9a-f]+|none
  Email:
    Type: String
    Description: The address that gets alarms and notifications, once it has confirmed
    AllowedPattern: \S+@\S+
  NewSecrets:
    Type: CommaDelimitedList
    Description: The names of the empty secrets to create. Leave out those that exist outside this stack
    AllowedPattern: (lockstep|hsm|hsm-admin)/[\w/+=.@-]+|none
    Default: none
  OtherSecrets:
    Type: CommaDelimitedList
    Description: The applications' secrets that aren't under hsm/, as arn:aws:secretsmanager:*:ACCOUNT:secret:NAME-??????
    AllowedPattern: arn:[\w-]+:secretsmanager:\*:\d{12}:secret:\S+|none
    Default: none
  RotateHour:
    Type: String
    Description: The hour of each day, in UTC, in which passwords that are due are rotated
    AllowedPattern: 1?\d|2[0-3]|none
    Default: none
  ImageVersion:
    Type: String
    Description: The image of the repository "lockstep" to run. With @sha256:DIGEST, a push alone can't change the jobs
    AllowedPattern: :[\w.-]+|@sha256:[0-9a-f]{64}
    Default: :latest

Mappings:
  # Checks that run at the same moment would each cost a refused login. The alarms expect a check every 30 minutes.
  Minutes:
    '1': { Check: '0,30', Rotate: '3' }
    '2': { Check: '12,42', Rotate: '15' }
    '3': { Check: '24,54', Rotate: '27' }
    '4': { Check: '6,36', Rotate: '39' }
    '5': { Check: '18,48', Rotate: '51' }

Conditions:
  HasNewSecrets: !Not [!Equals [!Join ['', !Ref NewSecrets], none]]
  HasOtherSecrets: !Not [!Equals [!Join ['', !Ref OtherSecrets], none]]
  HasJobs: !Not [!Equals [!Join ['', !Ref Subnets], none]]
  Rotates: !And [!Condition HasJobs, !Not [!Equals [!Ref RotateHour, none]]]

Resources:
  # Never add SecretString or GenerateSecretString: an update could then overwrite a password.
  Fn::ForEach::Secrets:
    - SecretName
    - !Ref NewSecrets
    - Secret&{SecretName}:
        Type: AWS::SecretsManager::Secret
        Condition: HasNewSecrets
        DeletionPolicy: RetainExceptOnCreate
        UpdateReplacePolicy: Retain
        Properties:
          Name: !Ref SecretName

  # A job works on all Regions, so both policies cover them. You can attach them to other roles too.
  CheckPolicy:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      ManagedPolicyName: !Sub lockstep-check-${AWS::Region}
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Sid: FindClusters
            Effect: Allow
            Action: [cloudhsm:DescribeClusters, cloudhsm:DescribeBackups, account:ListRegions]
            Resource: '*'
          - Sid: RememberRefusals
            Effect: Allow
            Action: [secretsmanager:DescribeSecret, secretsmanager:GetSecretValue, secretsmanager:PutSecretValue]
            Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:lockstep/*
          - Sid: ReadSecrets
            Effect: Allow
            Action: [secretsmanager:DescribeSecret, secretsmanager:GetSecretValue]
            Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm/*
          - !If
            - HasOtherSecrets
            - Sid: ReadOtherSecrets
              Effect: Allow
              Action: [secretsmanager:DescribeSecret, secretsmanager:GetSecretValue]
              Resource: !Ref OtherSecrets
            - !Ref AWS::NoValue
          - Sid: DescribeAdminSecrets
            Effect: Allow
            Action: secretsmanager:DescribeSecret
            Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm-admin/*
          # This holds even if OtherSecrets is too wide.
          - Sid: ProtectAdminSecrets
            Effect: Deny
            NotAction: secretsmanager:DescribeSecret
            Resource: !Sub arn:${AWS::Partition}:secretsmanager:*:*:secret:hsm-admin/*
          # Only Secrets Manager can use this, and only for a secret that the role may read or write.
          - Sid: UseOwnKeys
            Effect: Allow
            Action: [kms:Decrypt, kms:GenerateDataKey]
            Resource: !Sub arn:${AWS::Partition}:kms:*:${AWS::AccountId}:key/*
            Condition: { StringLike: { kms:ViaService: secretsmanager.*.amazonaws.com } }
          - Sid: UseOtherAccounts
            Effect: Allow
            Action: sts:AssumeRole
            Resource: !Sub arn:${AWS::Partition}:iam::*:role/lockstep-check

  # This allows every command, so it's also the policy for the host from which you would fail over.
  RotatePolicy:
    Type: AWS::IAM::ManagedPolicy
    Properties:
      ManagedPolicyName: !Sub lockstep-rotate-${AWS::Region}
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Sid: FindClusters
            Effect: Allow
            Action: [cloudhsm:DescribeClusters, cloudhsm:DescribeBackups, account:ListRegions]
            Resource: '*'
          - Sid: WriteSecrets
            Effect: Allow
            Action: [secretsmanager:DescribeSecret, secretsmanager:GetSecretValue, secretsmanager:PutSecretValue]
            Resource:
              - !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:lockstep/*
              - !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm/*
              - !Sub arn:${AWS::Partition}:secretsmanager:*:${AWS::AccountId}:secret:hsm-admin/*
          - !If
            - HasOtherSecrets
            - Sid: WriteOtherSecrets
              Effect: Allow
              Action: [secretsmanager:DescribeSecret, secretsmanager:GetSecretValue, secretsmanager:PutSecretValue]
              Resource: !Ref OtherSecrets
            - !Ref AWS::NoValue
          - Sid: Notify
            Effect: Allow
            Action: sns:Publish
            Resource: !Sub arn:${AWS::Partition}:sns:*:${AWS::AccountId}:lockstep
          # Only Secrets Manager can use this, and only for a secret that the role may read or write.
          - Sid: UseOwnKeys
            Effect: Allow
            Action: [kms:Decrypt, kms:GenerateDataKey]
            Resource: !Sub arn:${AWS::Partition}:kms:*:${AWS::AccountId}:key/*
            Condition: { StringLike: { kms:ViaService: secretsmanager.*.amazonaws.com } }
          - Sid: UseOtherAccounts
            Effect: Allow
            Action: sts:AssumeRole
            Resource: !Sub arn:${AWS::Partition}:iam::*:role/lockstep-rotate

  Topic:
    Type: AWS::SNS::Topic
    Properties:
      TopicName: lockstep
      Subscription: [{ Protocol: email, Endpoint: !Ref Email }]

  # The image has lockstep.yaml and the certificates, so each Region keeps its own copy.
  Repository:
    Type: AWS::ECR::Repository
    Properties: { RepositoryName: lockstep, EmptyOnDelete: true }

  Cluster:
    Type: AWS::ECS::Cluster
    Condition: HasJobs
    Properties: { ClusterName: lockstep }

  Logs:
    Type: AWS::Logs::LogGroup
    Condition: HasJobs
    # These logs are the record of past rotations.
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties: { LogGroupName: lockstep, RetentionInDays: 400 }

  # AWS uses this role to start the tasks, pull their image and write their logs. The containers don't get it.
  LaunchRole:
    Type: AWS::IAM::Role
    Condition: HasJobs
    Properties:
      RoleName: !Sub lockstep-launch-${AWS::Region}
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { Service: [scheduler.amazonaws.com, ecs-tasks.amazonaws.com] }
            Condition: { StringEquals: { aws:SourceAccount: !Ref AWS::AccountId } }
      Policies:
        - PolicyName: launch
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - Effect: Allow
                Action: ecs:RunTask
                Resource: !Sub arn:${AWS::Partition}:ecs:${AWS::Region}:${AWS::AccountId}:task-definition/lockstep-*
                Condition: { ArnEquals: { ecs:cluster: !GetAtt Cluster.Arn } }
              - Effect: Allow
                Action: iam:PassRole
                Resource:
                  - !GetAtt CheckRole.Arn
                  - !GetAtt RotateRole.Arn
                  - !Sub arn:${AWS::Partition}:iam::${AWS::AccountId}:role/lockstep-launch-${AWS::Region}
                Condition: { StringEquals: { iam:PassedToService: ecs-tasks.amazonaws.com } }
              - Effect: Allow
                Action: ecr:GetAuthorizationToken
                Resource: '*'
              - Effect: Allow
                Action: [ecr:BatchCheckLayerAvailability, ecr:BatchGetImage, ecr:GetDownloadUrlForLayer]
                Resource: !GetAtt Repository.Arn
              - Effect: Allow
                Action: [logs:CreateLogStream, logs:PutLogEvents]
                Resource: !GetAtt Logs.Arn

  CheckRole:
    Type: AWS::IAM::Role
    Condition: HasJobs
    Properties:
      RoleName: !Sub lockstep-check-${AWS::Region}
      ManagedPolicyArns: [!Ref CheckPolicy]
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { Service: ecs-tasks.amazonaws.com }
            Condition: { StringEquals: { aws:SourceAccount: !Ref AWS::AccountId } }

  CheckTask:
    Type: AWS::ECS::TaskDefinition
    Condition: HasJobs
    Properties:
      Family: lockstep-check
      RequiresCompatibilities: [FARGATE]
      NetworkMode: awsvpc
      Cpu: '1024'
      Memory: '4096'
      TaskRoleArn: !GetAtt CheckRole.Arn
      ExecutionRoleArn: !GetAtt LaunchRole.Arn
      Volumes: [{ Name: scratch }]
      ContainerDefinitions:
        - Name: lockstep
          Image: !Sub ${Repository.RepositoryUri}${ImageVersion}
          # CloudWatch Logs turns the output into metrics.
          Command: [check, --keys, --role-name, lockstep-check, --format, emf]
          ReadonlyRootFilesystem: true
          MountPoints: [{ SourceVolume: scratch, ContainerPath: /scratch }]
          LogConfiguration:
            LogDriver: awslogs
            Options: { awslogs-group: !Ref Logs, awslogs-region: !Ref AWS::Region, awslogs-stream-prefix: check }

  CheckSchedule:
    Type: AWS::Scheduler::Schedule
    Condition: HasJobs
    Properties:
      ScheduleExpression: !Sub
        - cron(${Minute} * * * ? *)
        - Minute: !FindInMap [Minutes, !Ref Slot, Check]
      FlexibleTimeWindow: { Mode: 'OFF' }
      Target:
        Arn: !GetAtt Cluster.Arn
        RoleArn: !GetAtt LaunchRole.Arn
        # A later start would fall into another Region's slot.
        RetryPolicy: { MaximumEventAgeInSeconds: 120, MaximumRetryAttempts: 3 }
        EcsParameters:
          TaskDefinitionArn: !Ref CheckTask
          LaunchType: FARGATE
          NetworkConfiguration:
            AwsvpcConfiguration: { Subnets: !Ref Subnets, SecurityGroups: !Ref SecurityGroups }

  RotateRole:
    Type: AWS::IAM::Role
    Condition: HasJobs
    Properties:
      RoleName: !Sub lockstep-rotate-${AWS::Region}
      ManagedPolicyArns: [!Ref RotatePolicy]
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { Service: ecs-tasks.amazonaws.com }
            Condition: { StringEquals: { aws:SourceAccount: !Ref AWS::AccountId } }

  RotateTask:
    Type: AWS::ECS::TaskDefinition
    Condition: HasJobs
    Properties:
      Family: lockstep-rotate
      RequiresCompatibilities: [FARGATE]
      NetworkMode: awsvpc
      Cpu: '1024'
      Memory: '4096'
      TaskRoleArn: !GetAtt RotateRole.Arn
      ExecutionRoleArn: !GetAtt LaunchRole.Arn
      Volumes: [{ Name: scratch }]
      ContainerDefinitions:
        - Name: lockstep
          Image: !Sub ${Repository.RepositoryUri}${ImageVersion}
          # ECS has no time limit, and a hook that hangs would keep its leases forever.
          EntryPoint: [tini, --, timeout, --foreground, --kill-after=10m, 6h, lockstep]
          Command: [rotate, start, --all, --due, --yes]
          # After SIGTERM, lockstep undoes or finishes its stage. Fargate allows no more time than this.
          StopTimeout: 120
          ReadonlyRootFilesystem: true
          MountPoints: [{ SourceVolume: scratch, ContainerPath: /scratch }]
          LogConfiguration:
            LogDriver: awslogs
            Options: { awslogs-group: !Ref Logs, awslogs-region: !Ref AWS::Region, awslogs-stream-prefix: rotate }

  RotateSchedule:
    Type: AWS::Scheduler::Schedule
    Condition: Rotates
    Properties:
      ScheduleExpression: !Sub
        - cron(${Minute} ${RotateHour} * * ? *)
        - Minute: !FindInMap [Minutes, !Ref Slot, Rotate]
      FlexibleTimeWindow: { Mode: 'OFF' }
      Target:
        Arn: !GetAtt Cluster.Arn
        RoleArn: !GetAtt LaunchRole.Arn
        # A later start would fall into another Region's slot.
        RetryPolicy: { MaximumEventAgeInSeconds: 120, MaximumRetryAttempts: 3 }
        EcsParameters:
          TaskDefinitionArn: !Ref RotateTask
          LaunchType: FARGATE
          NetworkConfiguration:
            AwsvpcConfiguration: { Subnets: !Ref Subnets, SecurityGroups: !Ref SecurityGroups }

  # These queries find new families by themselves. With GROUP BY, CloudWatch notifies for each one by name.
  # A check during a rotation isn't ready, so this waits for a second one.
  NotReadyAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: HasJobs
    Properties:
      AlarmName: lockstep-not-ready
      AlarmDescription: "A family wasn't ready in two checks in a row. To see why, run: lockstep check"
      Metrics:
        - Id: checks
          Expression: SELECT MAX("Ready") FROM SCHEMA("Lockstep", "Family") GROUP BY "Family" ORDER BY MAX() ASC
          Period: 1800
          ReturnData: true
      EvaluationPeriods: 2
      ComparisonOperator: LessThanThreshold
      Threshold: 1
      TreatMissingData: missing
      AlarmActions: [!Ref Topic]
      OKActions: [!Ref Topic]

  # This still rings while a lost Region keeps the family from being ready.
  NotWorkingAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: HasJobs
    Properties:
      AlarmName: lockstep-not-working
      AlarmDescription: "A Region refuses its current password. To see what to do, run: lockstep check"
      Metrics:
        - Id: checks
          Expression: >-
            SELECT MIN("RegionWorks") FROM SCHEMA("Lockstep", "Family", "Region")
            GROUP BY "Family", "Region" ORDER BY MIN() ASC
          Period: 3600
          ReturnData: true
      EvaluationPeriods: 1
      ComparisonOperator: LessThanThreshold
      Threshold: 1
      TreatMissingData: missing
      AlarmActions: [!Ref Topic]
      OKActions: [!Ref Topic]

  CheckMissingAlarm:
    Type: AWS::CloudWatch::Alarm
    Condition: HasJobs
    Properties:
      AlarmName: lockstep-check-missing
      AlarmDescription: No check has reported for 90 minutes. Read the log group "lockstep", and the stopped tasks of the ECS cluster.
      Metrics:
        - Id: checks
          Expression: SELECT COUNT("Ready") FROM SCHEMA("Lockstep", "Family")
          Period: 300
          ReturnData: true
      EvaluationPeriods: 18
      ComparisonOperator: LessThanThreshold
      Threshold: 1
      TreatMissingData: breaching
      AlarmActions: [!Ref Topic]
      OKActions: [!Ref Topic]
