AWSTemplateFormatVersion: '2010-09-09'
Description: Rotates all families of lockstep.yaml when they are due, checks them twice an hour, and has their alarms.

Parameters:
  Image:
    Type: String
    Description: The image built from lockstep's Dockerfile, in ECR
  Subnets:
    Type: List<AWS::EC2::Subnet::Id>
    Description: Private subnets with a route to every HSM and to AWS's APIs
  SecurityGroup:
    Type: AWS::EC2::SecurityGroup::Id
    Description: Must allow TCP 2223 to the HSMs, and 443
  OrganizationId:
    Type: String
    AllowedPattern: o-[a-z0-9]{10,32}
  Rotation:
    Type: String
    Description: Enable the daily rotation once you have tried the task
    AllowedValues: [DISABLED, ENABLED]
    Default: DISABLED
  ClientKeyArn:
    Type: String
    Description: For mTLS, the full ARN of the secret that has the client's private key
    Default: ''

Conditions:
  HasClientKey: { 'Fn::Not': [{ 'Fn::Equals': [!Ref ClientKeyArn, ''] }] }

Resources:
  RotateSchedule:
    Type: AWS::Scheduler::Schedule
    Properties:
      # `every` in lockstep.yaml decides which run rotates. A second start does no harm.
      ScheduleExpression: cron(0 3 * * ? *)
      State: !Ref Rotation
      FlexibleTimeWindow: { Mode: 'OFF' }
      Target:
        Arn: !Ref RotateMachine
        RoleArn: !GetAtt ScheduleRole.Arn
        RetryPolicy: { MaximumEventAgeInSeconds: 3600, MaximumRetryAttempts: 10 }

  RotateMachine:
    Type: AWS::StepFunctions::StateMachine
    Properties:
      RoleArn: !GetAtt StateMachineRole.Arn
      Definition:
        StartAt: Rotate
        States:
          Rotate:
            Type: Task
            Resource: !Sub arn:${AWS::Partition}:states:::ecs:runTask.sync
            Parameters:
              Cluster: !GetAtt Cluster.Arn
              TaskDefinition: !Ref RotateTask
              # Not Spot, which would stop tasks.
              LaunchType: FARGATE
              NetworkConfiguration:
                AwsvpcConfiguration: { Subnets: !Ref Subnets, SecurityGroups: [!Ref SecurityGroup] }
            # Six hours. Raise it if your bake times and approvals can take longer. lockstep pauses when it's stopped.
            TimeoutSeconds: 21600
            Retry:
              - { ErrorEquals: [States.Timeout], MaxAttempts: 0 }
              # Any exit code but 0, or the task didn't start. The locks of a lost task expire within five minutes.
              - { ErrorEquals: [States.ALL], IntervalSeconds: 360, MaxAttempts: 1 }
            Catch:
              - { ErrorEquals: [States.Timeout], Next: Hung }
            End: true
          Hung: { Type: Fail, Error: Hung, Cause: The task didn't end within its time limit. }

  RotateTask:
    Type: AWS::ECS::TaskDefinition
    Properties:
      RequiresCompatibilities: [FARGATE]
      NetworkMode: awsvpc
      Cpu: '1024'
      Memory: '4096'
      TaskRoleArn: !GetAtt RotateRole.Arn
      ExecutionRoleArn: !GetAtt ExecutionRole.Arn
      # To keep the journals for `lockstep report`, make `state` an EFS volume.
      Volumes: [{ Name: state }, { Name: mtls }]
      ContainerDefinitions:
        - Name: lockstep
          Image: !Ref Image
          Command: [rotate, start, --all, --due, --yes]
          ReadonlyRootFilesystem: true
          LinuxParameters: { Capabilities: { Drop: [ALL] } }
          MountPoints:
            - { SourceVolume: state, ContainerPath: /var/lib/lockstep }
            - { SourceVolume: mtls, ContainerPath: /etc/lockstep/mtls }
          Secrets:
            Fn::If: [HasClientKey, [{ Name: HSM_CLIENT_KEY, ValueFrom: !Ref ClientKeyArn }], !Ref AWS::NoValue]
          # Fargate's maximum. If it has to kill lockstep, the next run resumes.
          StopTimeout: 120
          LogConfiguration:
            LogDriver: awslogs
            Options: { awslogs-group: !Ref Logs, awslogs-region: !Ref AWS::Region, awslogs-stream-prefix: rotate }

  CheckSchedule:
    Type: AWS::Scheduler::Schedule
    Properties:
      # The periods of the alarms depend on this interval.
      ScheduleExpression: cron(20,50 * * * ? *)
      FlexibleTimeWindow: { Mode: 'OFF' }
      Target:
        Arn: !Ref CheckMachine
        RoleArn: !GetAtt ScheduleRole.Arn
        RetryPolicy: { MaximumEventAgeInSeconds: 600, MaximumRetryAttempts: 10 }

  # An execution fails if a family isn't ready. The alarms don't rely on that, but on the task's metrics.
  CheckMachine:
    Type: AWS::StepFunctions::StateMachine
    Properties:
      RoleArn: !GetAtt StateMachineRole.Arn
      Definition:
        StartAt: Check
        States:
          Check:
            Type: Task
            Resource: !Sub arn:${AWS::Partition}:states:::ecs:runTask.sync
            Parameters:
              Cluster: !GetAtt Cluster.Arn
              TaskDefinition: !Ref CheckTask
              # Not Spot, which would stop tasks.
              LaunchType: FARGATE
              NetworkConfiguration:
                AwsvpcConfiguration: { Subnets: !Ref Subnets, SecurityGroups: [!Ref SecurityGroup] }
            # Otherwise tasks that hang would pile up.
            TimeoutSeconds: 1200
            End: true

  CheckTask:
    Type: AWS::ECS::TaskDefinition
    Properties:
      RequiresCompatibilities: [FARGATE]
      NetworkMode: awsvpc
      Cpu: '1024'
      Memory: '4096'
      TaskRoleArn: !GetAtt CheckRole.Arn
      ExecutionRoleArn: !GetAtt ExecutionRole.Arn
      Volumes: [{ Name: state }, { Name: mtls }]
      ContainerDefinitions:
        - Name: lockstep
          Image: !Ref Image
          # CloudWatch Logs turns these lines into metrics, so the task needs no permission for that.
          Command: [check, --role-name, lockstep-check, --format, emf]
          ReadonlyRootFilesystem: true
          LinuxParameters: { Capabilities: { Drop: [ALL] } }
          MountPoints:
            - { SourceVolume: state, ContainerPath: /var/lib/lockstep }
            - { SourceVolume: mtls, ContainerPath: /etc/lockstep/mtls }
          Secrets:
            Fn::If: [HasClientKey, [{ Name: HSM_CLIENT_KEY, ValueFrom: !Ref ClientKeyArn }], !Ref AWS::NoValue]
          LogConfiguration:
            LogDriver: awslogs
            Options: { awslogs-group: !Ref Logs, awslogs-region: !Ref AWS::Region, awslogs-stream-prefix: check }

  Cluster:
    Type: AWS::ECS::Cluster

  Logs:
    Type: AWS::Logs::LogGroup
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties: { RetentionInDays: 400 }

  # lockstep uses the table and the topic with each family's role.
  LockTable:
    Type: AWS::DynamoDB::Table
    # It also has the counts of failed logins, which keep lockstep from locking an admin.
    DeletionPolicy: RetainExceptOnCreate
    UpdateReplacePolicy: Retain
    Properties:
      TableName: lockstep
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{ AttributeName: clusterId, AttributeType: S }]
      KeySchema: [{ AttributeName: clusterId, KeyType: HASH }]
      ResourcePolicy:
        PolicyDocument:
          Version: '2012-10-17'
          # Edit this: one statement for each member account, with the clusters of its families.
          # The limit in member-role.yaml isn't enough, because that account can change its own role.
          Statement:
            - Effect: Allow
              Principal: { AWS: '*' }
              Action: [dynamodb:GetItem, dynamodb:UpdateItem]
              Resource: !Sub arn:${AWS::Partition}:dynamodb:${AWS::Region}:${AWS::AccountId}:table/lockstep
              Condition:
                StringEquals: { aws:PrincipalOrgID: !Ref OrganizationId }
                ArnLike:
                  aws:PrincipalArn:
                    - !Sub arn:${AWS::Partition}:iam::444455556666:role/lockstep
                    - !Sub arn:${AWS::Partition}:iam::444455556666:role/lockstep-check
                    - !Sub arn:${AWS::Partition}:iam::444455556666:role/lockstep-dr
                ForAllValues:StringEquals: { dynamodb:LeadingKeys: [cluster-aaaaaaaaaaa, cluster-bbbbbbbbbbb] }

  Topic:
    Type: AWS::SNS::Topic
    Properties: { TopicName: lockstep }

  TopicPolicy:
    Type: AWS::SNS::TopicPolicy
    Properties:
      Topics: [!Ref Topic]
      PolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Sid: Families
            Effect: Allow
            Principal: { AWS: '*' }
            Action: [sns:Publish]
            Resource: !Ref Topic
            Condition:
              StringEquals: { aws:PrincipalOrgID: !Ref OrganizationId }
              ArnLike:
                aws:PrincipalArn:
                  - !Sub arn:${AWS::Partition}:iam::*:role/lockstep
                  - !Sub arn:${AWS::Partition}:iam::*:role/lockstep-dr
          - Sid: Alarm
            Effect: Allow
            Principal: { Service: cloudwatch.amazonaws.com }
            Action: [sns:Publish]
            Resource: !Ref Topic
            Condition: { StringEquals: { aws:SourceAccount: !Ref AWS::AccountId } }

  # The next two alarms cover every family that the check reports, and notify for each one by name. A family rings when
  # all its checks of the last 90 minutes were bad. If there were none, CheckMissingAlarm rings.
  NotReadyAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmName: lockstep-not-ready
      AlarmDescription: "A family isn't ready, or couldn't be checked. To see why, run: lockstep check"
      Metrics:
        - Id: families
          Expression: SELECT MAX(Ready) FROM SCHEMA(Lockstep, Family) GROUP BY Family ORDER BY MAX() ASC
          Period: 5400
      EvaluationPeriods: 1
      ComparisonOperator: LessThanThreshold
      Threshold: 1
      TreatMissingData: notBreaching
      AlarmActions: [!Ref Topic]
      OKActions: [!Ref Topic]

  OverdueAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmName: lockstep-overdue
      AlarmDescription: "The schedule hasn't rotated a family's password. Read the log streams rotate/*, and run: lockstep check"
      Metrics:
        - Id: families
          Expression: SELECT MIN(Overdue) FROM SCHEMA(Lockstep, Family) GROUP BY Family ORDER BY MIN() DESC
          Period: 5400
      EvaluationPeriods: 1
      ComparisonOperator: GreaterThanThreshold
      Threshold: 0
      TreatMissingData: notBreaching
      AlarmActions: [!Ref Topic]
      OKActions: [!Ref Topic]

  CheckMissingAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmName: lockstep-check-missing
      AlarmDescription: "No family was checked for 90 minutes. See whether the schedule is enabled, and read the log streams check/*."
      Namespace: Lockstep
      MetricName: Families
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 18
      ComparisonOperator: LessThanThreshold
      Threshold: 1
      TreatMissingData: breaching
      AlarmActions: [!Ref Topic]
      OKActions: [!Ref Topic]

  RotateFailedAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmName: lockstep-rotate-failed
      AlarmDescription: "The daily task failed twice, or hung. Read the log streams rotate/*, and run: lockstep check"
      Namespace: AWS/States
      MetricName: ExecutionsFailed
      Dimensions: [{ Name: StateMachineArn, Value: !Ref RotateMachine }]
      Statistic: Sum
      Period: 300
      EvaluationPeriods: 1
      ComparisonOperator: GreaterThanThreshold
      Threshold: 0
      TreatMissingData: notBreaching
      AlarmActions: [!Ref Topic]

  RotateMissingAlarm:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmName: lockstep-rotate-missing
      AlarmDescription: "The daily task wasn't started for 26 hours. See whether the schedule is enabled."
      Namespace: AWS/States
      MetricName: ExecutionsStarted
      Dimensions: [{ Name: StateMachineArn, Value: !Ref RotateMachine }]
      Statistic: Sum
      Period: 3600
      EvaluationPeriods: 26
      ComparisonOperator: LessThanThreshold
      Threshold: 1
      TreatMissingData: breaching
      AlarmActions: [!Ref Topic]
      OKActions: [!Ref Topic]

  RotateRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{ Effect: Allow, Action: sts:AssumeRole, Principal: { Service: ecs-tasks.amazonaws.com } }]
      Policies:
        - PolicyName: assume-member-roles
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - Sid: AssumeRoles
                Effect: Allow
                Action: [sts:AssumeRole]
                Resource: !Sub arn:${AWS::Partition}:iam::*:role/lockstep
                Condition: { StringEquals: { aws:ResourceOrgID: !Ref OrganizationId } }

  CheckRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{ Effect: Allow, Action: sts:AssumeRole, Principal: { Service: ecs-tasks.amazonaws.com } }]
      Policies:
        - PolicyName: assume-member-roles
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - Sid: AssumeRoles
                Effect: Allow
                Action: [sts:AssumeRole]
                Resource: !Sub arn:${AWS::Partition}:iam::*:role/lockstep-check
                Condition: { StringEquals: { aws:ResourceOrgID: !Ref OrganizationId } }

  ExecutionRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{ Effect: Allow, Action: sts:AssumeRole, Principal: { Service: ecs-tasks.amazonaws.com } }]
      ManagedPolicyArns: [!Sub 'arn:${AWS::Partition}:iam::aws:policy/service-role/AmazonECSTaskExecutionRolePolicy']

  ClientKeyPolicy:
    Type: AWS::IAM::RolePolicy
    Condition: HasClientKey
    Properties:
      RoleName: !Ref ExecutionRole
      PolicyName: read-client-key
      PolicyDocument:
        Version: '2012-10-17'
        Statement: [{ Effect: Allow, Action: secretsmanager:GetSecretValue, Resource: !Ref ClientKeyArn }]

  StateMachineRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement: [{ Effect: Allow, Action: sts:AssumeRole, Principal: { Service: states.amazonaws.com } }]
      Policies:
        - PolicyName: run-tasks
          PolicyDocument:
            Version: '2012-10-17'
            Statement:
              - { Effect: Allow, Action: ecs:RunTask, Resource: [!Ref RotateTask, !Ref CheckTask] }
              - Effect: Allow
                Action: iam:PassRole
                Resource: [!GetAtt RotateRole.Arn, !GetAtt CheckRole.Arn, !GetAtt ExecutionRole.Arn]
              - Effect: Allow
                Action: [ecs:DescribeTasks, ecs:StopTask]
                Resource: !Sub arn:${AWS::Partition}:ecs:${AWS::Region}:${AWS::AccountId}:task/${Cluster}/*
              # Step Functions creates this rule to learn that a task has ended.
              - Effect: Allow
                Action: [events:DescribeRule, events:PutRule, events:PutTargets]
                Resource: !Sub arn:${AWS::Partition}:events:${AWS::Region}:${AWS::AccountId}:rule/StepFunctionsGetEventsForECSTaskRule

  ScheduleRole:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Version: '2012-10-17'
        Statement:
          - Effect: Allow
            Action: sts:AssumeRole
            Principal: { Service: scheduler.amazonaws.com }
            Condition: { StringEquals: { aws:SourceAccount: !Ref AWS::AccountId } }
      Policies:
        - PolicyName: start
          PolicyDocument:
            Version: '2012-10-17'
            Statement: [{ Effect: Allow, Action: states:StartExecution, Resource: [!Ref RotateMachine, !Ref CheckMachine] }]

Outputs:
  # For in-job.sh.
  Cluster: { Value: !Ref Cluster }
  RotateTask: { Value: !Ref RotateTask }
  LogGroup: { Value: !Ref Logs }
  # The parameters of member-role.yaml.
  CallerRoleArn: { Value: !GetAtt RotateRole.Arn }
  CheckerRoleArn: { Value: !GetAtt CheckRole.Arn }
  LockTableArn: { Value: !GetAtt LockTable.Arn }
  TopicArn: { Value: !Ref Topic }
