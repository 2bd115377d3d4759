# Adds jobs to a queue of Sidekiq. Sidekiq's own program loads it to run them. The README describes the jobs.
#
# Usage: sidekiq_jobs.rb add

require 'sidekiq'

# Workers look every second for delayed and failed jobs, and don't add random times to their delays.
Sidekiq.options[:poll_interval_average] = 1
Sidekiq.configure_server do
  [Sidekiq::JobRetry, Sidekiq::Scheduled::Poller].each { |type| type.define_method(:rand) { |*| 0 } }
end

if ENV.key?('GATEWAY_PORTS')
  sentinels = ENV['GATEWAY_PORTS'].split.map { |port| { host: '127.0.0.1', port: port.to_i } }
  Sidekiq.redis = { url: 'redis://nokv', sentinels: sentinels, role: :master }
end

def path(name)
  File.join(ENV.fetch('JOBS'), name)
end

def noted(name)
  File.readlines(path(name)).map(&:to_i)
end

def note(name, number)
  File.write(path(name), "#{number}\n", mode: 'a')
end

class Job
  include Sidekiq::Job
  sidekiq_options retry: 1
  sidekiq_retry_in { 1 }

  def perform(number)
    note('begun', number)
    raise 'the first attempt fails' if number % 4 == 3 && noted('begun').count(number) == 1

    note('done', number)
  end
end

def add
  number = 0
  loop do
    if number >= noted('wanted').first
      sleep 0.02
      next
    end
    begin
      number % 4 == 1 ? Job.perform_in(1, number) : Job.perform_async(number)
    rescue Redis::BaseError, SystemCallError => e # redis-rb passes on a reset that comes while it connects.
      warn "job #{number}: #{e.message}"
      sleep 0.1
      next
    end
    note('added', number)
    number += 1
  end
end

add if ARGV == ['add']
