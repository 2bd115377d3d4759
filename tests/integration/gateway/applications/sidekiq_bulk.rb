# Adds many jobs to a queue of Sidekiq, or cleans up. Sidekiq's own program loads it to run them. The README
# describes the jobs.
#
# Usage: sidekiq_bulk.rb add|clean

require 'digest/sha2'
require 'json'
require 'sidekiq'
require 'sidekiq/api'

class FirstAttempt < StandardError; end

def path(name)
  File.join(ENV.fetch('JOBS'), name)
end

def note(name, line)
  File.write(path(name), "#{line}\n", mode: 'a')
end

Redis.silence_deprecations = true
Sidekiq.logger.level = Logger::WARN
# Workers look every second for delayed and failed jobs, and don't add random times to their delays.
Sidekiq.options[:poll_interval_average] = 1
Sidekiq.configure_server do |config|
  [Sidekiq::JobRetry, Sidekiq::Scheduled::Poller].each { |type| type.define_method(:rand) { |*| 0 } }
  config.error_handlers.replace([proc { |error| note('errors', error.inspect) unless error.is_a?(FirstAttempt) }])
end

class Job
  include Sidekiq::Job
  sidekiq_options retry: 1
  sidekiq_retry_in { 1 }

  def perform(number, text)
    if number % 10 == 3 && !File.exist?(path("failed-#{number}"))
      note("failed-#{number}", number)
      raise FirstAttempt
    end
    note('done', "#{number} #{Digest::SHA256.hexdigest(text)}")
  end
end

def add(plan)
  Sidekiq::Client.push_bulk('class' => Job, 'args' => plan['due'], 'at' => plan['due_at'])
  Job.perform_bulk(plan['ready'])
end

def expect_sizes(sets, wanted)
  sizes = sets.map(&:size)
  raise "the sizes are #{sizes} instead of #{wanted}" unless sizes == wanted
end

def clean(plan)
  sets = [Sidekiq::Queue.new, Sidekiq::ScheduledSet.new, Sidekiq::RetrySet.new, Sidekiq::DeadSet.new]
  expect_sizes(sets, [0, 0, 0, 0])
  add(plan.merge('ready' => plan['due']))
  expect_sizes(sets, [plan['due'].size, plan['due'].size, 0, 0])
  sets.each(&:clear)
  expect_sizes(sets, [0, 0, 0, 0])
  Sidekiq::ProcessSet.new.cleanup
  Sidekiq::Stats.new.reset
end

send(ARGV.first, JSON.parse(File.read(path('plan.json')))) if [['add'], ['clean']].include?(ARGV)
